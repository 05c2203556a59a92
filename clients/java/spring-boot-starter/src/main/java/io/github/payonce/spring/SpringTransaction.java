package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Guard;
import io.github.payonce.guard.Job;
import io.github.payonce.guard.Transaction;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.Ordered;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.ConnectionProxy;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The outermost Spring transaction of a request or a job. Transactional services, JdbcTemplate, MyBatis and JPA all join it. */
class SpringTransaction implements Transaction {
    /**
     * Tells whether the transaction has read or written any table outside the system catalog. It looks at the locks that such statements leave
     * behind.
     */
    private static final String HAS_USED_TABLES = "SELECT EXISTS (SELECT FROM pg_catalog.pg_locks JOIN pg_catalog.pg_class AS c ON c.oid = relation"
        + " WHERE pid = pg_catalog.pg_backend_pid() AND relation >= 16384 AND relnamespace <> 'pg_catalog'::regnamespace)";
    private static final String HAS_LATE_LOCK = "SELECT pg_catalog.current_setting('transaction_isolation') <> 'read committed' AND EXISTS (SELECT"
        + " FROM pg_catalog.pg_locks WHERE pid = pg_catalog.pg_backend_pid() AND locktype = 'relation'"
        + " AND mode ~ '^(Share|ShareRowExclusive|Exclusive|AccessExclusive)Lock')";
    private static final Map<Integer, String> LEVELS = Map.of(
        TransactionDefinition.ISOLATION_REPEATABLE_READ, "repeatable read", TransactionDefinition.ISOLATION_SERIALIZABLE, "serializable");
    private static final ThreadLocal<SpringTransaction> CURRENT = new ThreadLocal<>();

    private final PlatformTransactionManager manager;
    private final TransactionDefinition definition;
    private final DataSource dataSource;
    /** The transaction of the request or job that has called this job, or null. */
    private SpringTransaction outer;
    private Claim claim;
    private TransactionStatus status;
    private Connection connection;
    /**
     * Holds the guard's wrapper of the connection, which Spring hands out in place of the real one. It is null unless {@link #lend} has succeeded.
     */
    private ConnectionHolder lent;
    private boolean hadSession;
    private boolean flushed;
    private boolean inService;
    private boolean ending;
    private boolean committing;
    private boolean hasCommitted;
    private boolean suspended;
    private boolean hasEffects;
    private SQLException unconfirmed;

    SpringTransaction(PlatformTransactionManager manager, TransactionDefinition definition, DataSource dataSource) {
        this.manager = manager;
        this.definition = definition;
        this.dataSource = dataSource;
    }

    /** Returns the innermost SpringTransaction that is open on this thread, or null. */
    static SpringTransaction findCurrent() {
        return CURRENT.get();
    }

    /** Returns whether this thread has a transaction, or a session such as open-in-view's EntityManager. */
    static boolean hasSession() {
        return !TransactionSynchronizationManager.getResourceMap().isEmpty();
    }

    @Override
    public Connection begin(Claim owner) throws SQLException {
        outer = CURRENT.get();
        CURRENT.set(this);
        claim = owner;
        status = null;
        ending = false;
        hadSession = hasSession();
        try {
            status = manager.getTransaction(definition);
            if (!TransactionSynchronizationManager.hasResource(dataSource)) {
                throw new IllegalStateException("the transaction manager does not expose its JDBC connection");
            }
            connection = DataSourceUtils.getConnection(dataSource);
            if (status.isNewTransaction()) {
                TransactionSynchronizationManager.registerSynchronization(new Listener());
            }
            check(connection);
            return connection;
        } catch (SQLException | RuntimeException e) {
            close();
            throw toSqlException(e);
        }
    }

    /**
     * Runs the query in a short Spring transaction, because only the transaction manager can get the connection of Hibernate's current tenant.
     *
     * <p>With open-in-view, the request may already have loaded JPA entities. A rollback would detach them, and a normal commit would flush them. The
     * short transaction is therefore read-only, because a read-only commit does neither.
     *
     * <p>Without open-in-view, the short transaction is read-write, because the application might route a read-only one to a replica.
     */
    @Override
    public String inspect(Inspection query) throws SQLException {
        TransactionTemplate brief = new TransactionTemplate(manager);
        brief.setPropagationBehavior(definition.getPropagationBehavior());
        brief.setReadOnly(hasSession());
        try {
            return brief.execute(_ -> new JdbcTemplate(dataSource).execute((Connection db) -> {
                check(db);
                // JdbcTemplate's proxy never reports that it is closed, which would hide why a query has failed.
                return query.read(db instanceof ConnectionProxy proxy ? proxy.getTargetConnection() : db);
            }));
        } catch (RuntimeException e) {
            throw toSqlException(e);
        }
    }

    /** Throws if the guard cannot protect work on this connection. */
    void check(Connection db) throws SQLException {
    }

    @Override
    public DataSource findPool() {
        return dataSource;
    }

    @Override
    public void attach(Claim owner) {
        claim = owner;
    }

    /**
     * Returns false if the request uses JPA with open-in-view. To restart the transaction, the guard would have to roll it back, which detaches the
     * request's entities. The JPA session would also keep its old connection.
     */
    @Override
    public boolean canBeginAgain() {
        return !hadSession || manager instanceof DataSourceTransactionManager;
    }

    /**
     * Makes Spring hand out the guard's wrapper instead of the real connection. That works for JdbcTemplate and MyBatis, which ask Spring for the
     * connection. With JPA it returns false, because the JPA provider already holds the real connection.
     */
    @Override
    public boolean lend(Connection view) {
        if (!(manager instanceof DataSourceTransactionManager) || !status.isNewTransaction()) {
            return false;
        }
        ConnectionHolder own = (ConnectionHolder) TransactionSynchronizationManager.unbindResource(dataSource);
        lent = new ConnectionHolder(view, true);
        lent.setSynchronizedWithTransaction(true);
        if (own.hasTimeout()) {
            lent.setTimeoutInMillis(own.getDeadline().getTime() - System.currentTimeMillis());
        }
        TransactionSynchronizationManager.bindResource(dataSource, lent);
        return true;
    }

    @Override
    public boolean isUsed() {
        try {
            if (status.isCompleted() || ask(HAS_USED_TABLES)) {
                return true;
            }
            status.flush(); // JPA may not have sent its first statement yet.
            return ask(HAS_USED_TABLES);
        } catch (SQLException | RuntimeException e) {
            return true; // Assume that it was used: one of its statements has failed, or its connection is lost.
        }
    }

    /** Runs a Transactional method that has joined this transaction or suspended it. */
    Object runService(MethodInvocation service, TransactionDefinition wanted) throws Throwable {
        if (ending || claim == null) {
            return service.proceed();
        }
        if (suspended) {
            return runSeparateService(service);
        }
        String level = LEVELS.get(wanted.getIsolationLevel());
        if (level != null && !Guard.raiseIsolation(claim, level)) {
            warn(service.getMethod() + " asks for the isolation level " + level
                + ", but joins a weaker transaction that has begun; set the route's option isolation");
        }
        if (inService || wanted.getPropagationBehavior() == TransactionDefinition.PROPAGATION_SUPPORTS) {
            return service.proceed();
        }
        inService = true;
        try {
            Object result = service.proceed();
            if (!wanted.isReadOnly() && !isRollbackOnly()) {
                status.flush(); // Flush now. Without the guard, this method would commit here, and later SQL would see its changes.
            }
            return result;
        } finally {
            inService = false;
        }
    }

    private Object runSeparateService(MethodInvocation service) throws Throwable {
        Runnable stop = TransactionSynchronizationManager.getResource(dataSource) instanceof ConnectionHolder separate
            && separate != lent && separate.getConnectionHandle() != null ? Guard.watchForSelfWait(claim, separate.getConnection(), connection) : () -> { };
        try {
            return service.proceed();
        } finally {
            stop.run();
        }
    }

    /**
     * Runs a job in this transaction. The caller may have its own transaction open, on {@code outerConnection} (null if it has none). The caller's
     * locks are held until the job ends, so a statement of the job that waits for one of them would wait forever. The guard cancels such a statement.
     */
    <T, E extends Exception> T runJob(Job<T, E> job, Connection outerConnection) throws E {
        Runnable stop;
        try {
            stop = outerConnection == null || !status.isNewTransaction() ? () -> { } : Guard.watchForSelfWait(claim, connection, outerConnection);
        } catch (SQLException e) {
            claim.release();
            throw new CannotCreateTransactionException("could not read the connection of the outer transaction", e);
        }
        try {
            T result = job.run(claim);
            flushEntities(); // Flush now, so that a constraint violation is thrown as an exception of the job.
            return result;
        } finally {
            stop.run();
        }
    }

    /** Warns that the application's code behaves differently inside the guard's transaction than it would without it. */
    void warn(String message) {
    }

    /**
     * Returns whether the handler locked a table after the transaction's snapshot was taken. In that case, its reads may be stale despite the lock.
     *
     * <p>The check is skipped if {@link #lend} has given the handler the guard's wrapper of the connection. The wrapper delays the guard's own SQL,
     * which would take the snapshot, until the handler's initial LOCK statements have run.
     */
    boolean hasLockedAfterSnapshot() throws SQLException {
        return lent == null && ask(HAS_LATE_LOCK);
    }

    boolean isRollbackOnly() {
        return status.isRollbackOnly() || lent != null && lent.isRollbackOnly();
    }

    void flushEntities() {
        if (!isRollbackOnly()) {
            status.flush();
            flushed = true;
        }
    }

    @Override
    public void flush() throws SQLException {
        try {
            if (isRollbackOnly()) {
                throw new SQLException("the handler reported a success, but its transaction is marked as rollback-only", "25000");
            }
            if (!flushed) { // Flush only once: a flush compares every entity, and the commit sends later changes anyway.
                status.flush();
            }
        } catch (RuntimeException e) {
            throw toSqlException(e);
        }
    }

    @Override
    public void commit() throws SQLException {
        ending = true;
        committing = true;
        connection.clearWarnings();
        try {
            manager.commit(status);
        } catch (RuntimeException e) {
            if (!hasCommitted || unconfirmed != null) {
                throw toSqlException(e);
            }
            LogFactory.getLog(Idempotent.class).error("the request has committed, but a hook failed afterwards", e);
        }
        if (unconfirmed != null) {
            throw unconfirmed;
        }
    }

    @Override
    public final void close() throws SQLException {
        try {
            rollBack();
        } catch (RuntimeException e) {
            throw toSqlException(e);
        } finally {
            if (CURRENT.get() == this) {
                CURRENT.set(outer);
            }
        }
    }

    /** Discards whatever has not committed. */
    void rollBack() throws SQLException {
        if (status != null && !status.isCompleted()) {
            ending = true;
            manager.rollback(status);
        }
    }

    private boolean ask(String question) throws SQLException {
        try (Statement statement = connection.createStatement(); ResultSet row = statement.executeQuery(question)) {
            return row.next() && row.getBoolean(1);
        }
    }

    private static SQLException toSqlException(Exception error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof SQLException sql) {
                return new SQLException(error.getMessage(), sql.getSQLState(), error);
            }
        }
        return new SQLException(error.getMessage(), "XX000", error);
    }

    private final class Listener implements TransactionSynchronization {
        /** Makes Spring call this listener first. If {@link #suspend} throws, no other listener has been suspended yet. */
        @Override
        public int getOrder() {
            return Ordered.HIGHEST_PRECEDENCE;
        }

        /**
         * Spring calls this when it suspends the transaction for REQUIRES_NEW, NOT_SUPPORTED or another transaction manager. Writes made during the
         * suspension commit separately, and would survive a rollback of this transaction. The guard records that risk now, so that a later failure
         * leaves the key in doubt instead of letting a retry repeat those writes.
         */
        @Override
        public void suspend() {
            if (!ending && !hasEffects && claim != null) {
                try {
                    claim.recordEffects();
                } catch (SQLException e) {
                    throw new CannotCreateTransactionException("could not record that this request commits separately", e);
                }
                hasEffects = true;
            }
            suspended = true;
        }

        @Override
        public void resume() {
            suspended = false;
        }

        /** Checks that the transaction can still commit. If a BEFORE_COMMIT listener has caught an SQL error, the commit would silently roll back. */
        @Override
        public void beforeCompletion() {
            try {
                if (committing) {
                    Guard.requireCommittable(connection);
                }
            } catch (SQLException e) {
                unconfirmed = e;
            }
        }

        /** Reads the commit's warnings here, because afterwards the connection no longer belongs to this request. */
        @Override
        public void afterCommit() {
            hasCommitted = true;
            try {
                Guard.requireConfirmed(connection.getWarnings());
            } catch (SQLException e) {
                unconfirmed = e;
            }
        }
    }
}
