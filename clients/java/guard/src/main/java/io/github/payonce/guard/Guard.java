package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.sql.SQLWarning;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import javax.sql.DataSource;

/** Calls the guard's SQL functions, which make every decision about a key. */
public final class Guard {
    /** The default timeout for connecting and claiming a key. */
    public static final Duration CLAIM_TIMEOUT = Duration.ofSeconds(2);
    /** How long the keys of once and run last by default. That is longer than any provider redelivers an event. */
    public static final Duration EVENT_TTL = Duration.ofDays(1095);
    static final long CLOSE_TIMEOUT_MS = 10_000;
    /**
     * The logger is named after the class IdempotencyGuard. The name is built as text, because a worker without the servlet API cannot load that
     * class.
     */
    static final Logger LOG = Logger.getLogger(Guard.class.getName().replaceFirst("(IdempotencyGuard\\$)?Guard$", "IdempotencyGuard"));
    private static final long BUSY_TIMEOUT_MS = 10_000;
    /**
     * How many {@link #commit} calls are running in this process. If waiting for a connection times out while any are running, the guard reports a
     * full pool. If none is running, it reports an unreachable database.
     */
    private static final AtomicInteger RUNNING = new AtomicInteger();

    final long claimTimeoutMs;
    final DataSource pool;
    private final String schema;
    /** The quoted schema name that replaces "guard." in every statement, or null if the schema is the default one. */
    private final String qualifier;
    private final Runnable onReadOnly;

    /**
     * The pool must be reserved for the guard. In a shared pool, requests that each hold one connection could deadlock while waiting for a second.
     */
    public Guard(DataSource pool, String schema) {
        this(pool, schema, CLAIM_TIMEOUT);
    }

    /** Creates a guard with a custom timeout for connecting and claiming, such as for a database that is suspended when idle. */
    public Guard(DataSource pool, String schema, Duration claimTimeout) {
        this(pool, schema, claimTimeout, () -> { });
    }

    /** For adapters that own the pool: {@code onReadOnly} runs whenever one of its connections refuses a write. */
    public Guard(DataSource pool, String schema, Duration claimTimeout, Runnable onReadOnly) {
        this.onReadOnly = onReadOnly;
        claimTimeoutMs = claimTimeout.toMillis();
        if (claimTimeoutMs <= 0 || claimTimeoutMs > Integer.MAX_VALUE) {
            throw new IllegalArgumentException("the claim timeout must be between 1 millisecond and 24 days");
        }
        this.pool = pool;
        this.schema = schema;
        qualifier = schema.equals("guard") ? null : " \"" + schema.replace("\"", "\"\"") + "\".";
    }

    /**
     * Returns true the first time a key is seen, and remembers the key for the duration {@code keep}. It protects only writes in the transaction
     * {@code tx}. For other work, use {@link Jobs#run}.
     */
    public boolean once(Connection tx, String scope, String key, Duration keep) throws SQLException {
        return GuardTesting.isStandInActive() || check(tx, Contract.ONCE, scope, key, toSeconds(keep));
    }

    /** Throws if the warnings say that the wait for a synchronous standby was cancelled, because a failover may then lose the commit. */
    public static void requireConfirmed(SQLWarning first) throws SQLWarning {
        for (SQLWarning warning = first; warning != null; warning = warning.getNextWarning()) {
            if (Contract.STANDBY_WARNINGS.contains(PgDriver.readServerField(warning, "Routine"))) {
                throw warning;
            }
        }
    }

    /**
     * Throws if the transaction has failed or ended. Without this check, the driver would report its commit as a success although nothing commits.
     */
    public static void requireCommittable(Connection tx) throws SQLException {
        if (PgDriver.isPostgres(tx) && !PgDriver.readTransactionState(tx).equals("OPEN")) {
            throw new SQLException("the transaction failed or ended before its commit", "25P02");
        }
    }

    /**
     * For adapters: raises the isolation level of a claim's transaction to at least "repeatable read" or "serializable". Returns false if it is too
     * late to change the level.
     */
    public static boolean raiseIsolation(Claim claim, String level) throws SQLException {
        return claim.attempt.raiseIsolation(level);
    }

    /**
     * For adapters: call this when the claim's thread uses two connections, {@code waiter} and {@code holder}. A statement on {@code waiter} that
     * waits for a lock of {@code holder} would never finish, so the guard cancels it. Run the returned Runnable to stop watching.
     */
    public static Runnable watchForSelfWait(Claim claim, Connection waiter, Connection holder) throws SQLException {
        return claim.attempt.watchForSelfWait(waiter, holder);
    }

    Row call(long timeoutMs, String sql, Object... arguments) throws SQLException {
        return call(timeoutMs, new AtomicInteger(), sql, arguments);
    }

    /**
     * Runs and commits one statement, retrying transient errors. The counter {@code sent} is incremented for each try that may have reached
     * PostgreSQL.
     */
    Row call(long timeoutMs, AtomicInteger sent, String sql, Object... arguments) throws SQLException {
        long testTimeoutMs = Math.max(CLOSE_TIMEOUT_MS, claimTimeoutMs);
        for (Backoff backoff = new Backoff();;) {
            try (Connection db = borrow(timeoutMs)) {
                // Test the connection before a long wait, so that a dead one does not use up the timeout. Shorter tries would not do, because
                // each would leave a backend waiting on the server.
                if (timeoutMs > testTimeoutMs) {
                    commit(db, testTimeoutMs, "SELECT 1");
                }
                sent.incrementAndGet();
                return commit(db, timeoutMs, sql, arguments);
            } catch (SQLException e) {
                if ("25006".equals(e.getSQLState())) {
                    onReadOnly.run();
                }
                backoff.pauseOrThrow(e, e instanceof PoolFullException ? Math.max(timeoutMs, BUSY_TIMEOUT_MS) : timeoutMs);
            }
        }
    }

    void tryCall(long timeoutMs, String sql, Object... arguments) {
        try {
            call(timeoutMs, sql, arguments);
        } catch (SQLException e) {
            LOG.warning("could not cancel a claim: " + e);
        }
    }

    boolean check(Connection tx, String sql, Object... arguments) throws SQLException {
        if (tx.getAutoCommit()) {
            throw new SQLException("this call needs a transaction: turn auto-commit off", "25P01");
        }
        return query(tx, sql, arguments).is("ok");
    }

    /** Sends one or more statements in one round trip, and returns the columns of their first rows. */
    Row query(Connection db, String sql, Object... arguments) throws SQLException {
        PgDriver.requirePostgres(db);
        try (PreparedStatement statement = db.prepareStatement(qualifier == null ? sql : sql.replace(" guard.", qualifier))) {
            PgDriver.prepareIfDirect(db, statement, arguments.length > 0);
            for (int i = 0; i < arguments.length; i++) {
                if (arguments[i] == null) {
                    statement.setBytes(i + 1, null); // An untyped null costs a round trip.
                } else if (arguments[i] instanceof Text text) {
                    statement.setString(i + 1, text.value());
                } else {
                    statement.setObject(i + 1, arguments[i]);
                }
            }
            boolean hasRows = statement.execute();
            requireConfirmed(statement.getWarnings());
            Map<String, Object> columns = new HashMap<>();
            for (; hasRows || statement.getUpdateCount() != -1; hasRows = statement.getMoreResults()) {
                ResultSet row = statement.getResultSet();
                if (hasRows && row.next()) {
                    ResultSetMetaData names = row.getMetaData();
                    for (int i = names.getColumnCount(); i > 0; i--) {
                        columns.put(names.getColumnLabel(i), row.getObject(i));
                    }
                }
            }
            return new Row(columns);
        }
    }

    /** Logs why a handler did not run, and returns the problem to send. */
    Row reportFailure(SQLException e) {
        if (isKeyLocked(e)) {
            return Row.withOutcome("conflict");
        }
        if (e instanceof PoolFullException) {
            LOG.severe("the handler did not run; the connection pool is full: " + e.getCause());
            return Row.withError("busy", e);
        }
        LOG.severe("the handler did not run; " + (isTransient(e) ? "the database is unavailable: " + e : explain(e)));
        return Row.withError(isTransient(e) ? "unavailable" : "failed", e);
    }

    /**
     * Sends BEGIN ISOLATION LEVEL READ COMMITTED and then the given SQL on an idle connection. The SQL may contain its own COMMIT and BEGIN.
     * Auto-commit is on during this call, so that the driver adds neither a BEGIN nor a savepoint (its autosave option).
     */
    Row beginReadCommitted(Connection db, long timeoutMs, String sql, Object... arguments) throws SQLException {
        db.setAutoCommit(true);
        try {
            return queryWithTimeout(db, timeoutMs, "BEGIN ISOLATION LEVEL READ COMMITTED; " + sql, arguments);
        } finally {
            if (!db.isClosed()) {
                db.setAutoCommit(false);
            }
        }
    }

    Row queryWithTimeout(Connection db, long timeoutMs, String sql, Object... arguments) throws SQLException {
        PgDriver.requirePostgres(db);
        int previous = db.getNetworkTimeout();
        db.setNetworkTimeout(Pools.WORKERS, (int) timeoutMs);
        try {
            return query(db, sql, arguments);
        } finally {
            if (!db.isClosed()) {
                db.setNetworkTimeout(Pools.WORKERS, previous);
            }
        }
    }

    static boolean isRetryable(SQLException e) {
        return isTransient(e) && !isKeyLocked(e) && !(e instanceof SQLWarning);
    }

    static double toSeconds(Duration time) {
        return time.toMillis() / 1000.0;
    }

    private String explain(SQLException error) {
        if (GuardSql.isMissing(error)) {
            try {
                GuardSql.checkVersion(pool, schema);
            } catch (SQLException e) {
                return e.getMessage() + "; " + error;
            }
        }
        return error instanceof GuardSql.SetupException ? error.getMessage() : "check the options and that guard.sql has run: " + error;
    }

    Connection borrow(long timeoutMs) throws SQLException {
        boolean wasInUse = RUNNING.get() > 0;
        try {
            return Pools.borrow(pool, timeoutMs);
        } catch (SQLException e) {
            throw (wasInUse || RUNNING.get() > 0) && Pools.isExhausted(e) ? new PoolFullException(e) : e;
        }
    }

    Row commit(Connection db, long timeoutMs, String sql, Object... arguments) throws SQLException {
        db.setAutoCommit(true);
        RUNNING.incrementAndGet();
        try {
            return queryWithTimeout(db, timeoutMs, sql, arguments);
        } finally {
            RUNNING.decrementAndGet();
        }
    }

    static boolean isTransient(SQLException e) {
        if (e.getSQLState() == null) {
            return !(e.getCause() instanceof SQLException cause) || isTransient(cause);
        }
        return e instanceof SQLWarning || Contract.TRANSIENT.matcher(e.getSQLState()).find();
    }

    /**
     * Returns whether the error is a timeout while waiting for the lock on the key's row. A timeout on a table lock has the same SQLSTATE, but only a
     * row lock has a tuple ID such as (0,1) in the error's context.
     */
    static boolean isKeyLocked(SQLException e) {
        return "55P03".equals(e.getSQLState()) && PgDriver.readServerField(e, "Where").matches("(?s).*\\(\\d+, ?\\d+\\).*");
    }

    /** Wraps a text argument that may be null. A plain null argument is sent with the type bytea. */
    record Text(String value) { }

    interface Call {
        Row run() throws SQLException;
    }

    static final class PoolFullException extends SQLTransientConnectionException {
        private static final long serialVersionUID = 1;

        PoolFullException(SQLException cause) {
            super("the connection pool is full", cause);
        }
    }
}
