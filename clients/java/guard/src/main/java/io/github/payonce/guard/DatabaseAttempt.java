package io.github.payonce.guard;

import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An attempt that claims its key in the database before the handler runs. With a null key, it runs without a claim.
 *
 * <p>If the route has no transaction, or has the option recovers or durableClaim, the guard first commits the claim on its own pool. Otherwise it
 * begins the route's transaction first, and then claims in one of three ways:
 *
 * <ul>
 * <li>If no statement has run in the transaction yet, the guard commits the claim on the transaction's connection.
 * <li>If a statement has run and the isolation level is READ COMMITTED, the guard commits the claim on its own pool.
 * <li>If a statement has run and the level is higher, the transaction already has its snapshot, and would not see a new claim. The guard rolls it
 * back, claims on its own pool, and begins it again. If the transaction cannot be restarted, the guard takes a {@link KeyLock} instead.
 * A lock cannot store a note, so a request with one is then refused.
 * </ul>
 *
 * <p>With recovers, an adapter may let the guard try a {@link ClaimShortcut} before its own pool.
 */
final class DatabaseAttempt extends Attempt {
    /**
     * Claims the key. To save a round trip, it also reads the isolation level and the idle timeout that this connection's next transaction will have.
     */
    static final String SELECT_CLAIM = "SELECT pg_catalog.current_setting('default_transaction_isolation') AS transaction_isolation,"
        + " pg_catalog.current_setting('idle_in_transaction_session_timeout') AS idle_in_transaction_session_timeout,"
        + Contract.CLAIM_HERE.substring("SELECT".length());
    private static final String CLAIM_HERE = SELECT_CLAIM + "; COMMIT";
    private static final String CLAIM_AND_SEAL = CLAIM_HERE + "; BEGIN; " + Contract.SEAL;
    /** Takes two backend PIDs, A and B. Cancels A's statement if it waits for a lock that B holds, directly or through other backends. */
    private static final String END_SELF_WAIT = "WITH RECURSIVE waits (waiter, pid) AS (SELECT p, p FROM (SELECT ?::int) AS first (p)"
        + " UNION SELECT waiter, pg_catalog.unnest(pg_catalog.pg_blocking_pids(pid)) FROM waits)"
        + " SELECT pg_catalog.pg_cancel_backend(waiter) AS ok FROM waits WHERE pid = ? AND pid <> waiter";
    private static final List<String> LEVELS = List.of("read committed", "repeatable read", "serializable");
    private static final long CANCEL_TIMEOUT_MS = 60_000;
    private static final SecureRandom RANDOM = new SecureRandom();
    /**
     * Whether the previous request had to postpone the seal, a statement that makes any COMMIT by the handler fail (see {@link HandlerConnection}).
     * The guard assumes that the next request will be alike: while this field is false, it sends the seal together with the claim. A wrong guess
     * costs only a round trip.
     */
    private static volatile boolean sealedLate;

    private Lease lease;
    private Row claimed;
    private Guard.Text schema;
    private boolean claimedHere;
    private ClaimShortcut shortcut;
    /** The transaction's settings, if they were read before or with the claim. */
    private Row settings;
    private boolean sealedEarly;
    private String isolation;
    private HandlerConnection lent;
    /** Set only if the key is claimed with a lock instead of a committed row. */
    private KeyLock lock;

    DatabaseAttempt(Guard guard, Route route, Transaction transaction, Identity id) {
        super(guard, route, transaction, id);
    }

    @Override
    Row open() {
        claimed = id.key() == null ? Row.withOutcome("claimed") : claimKey();
        if (!claimed.outcome().equals("claimed")) {
            endTransaction();
            return claimed;
        }
        claim = new Claim(this, claimed.text("downstream_key"), claimed.is("check_first") || claimed.is("recovered"),
            claimed.firstAttemptAt());
        lease = startLease();
        if (transaction != null) {
            try {
                sealTransaction();
            } catch (SQLException e) {
                close(new Ending(503, "{}", new byte[0], Result.NO_EFFECT));
                return guard.reportFailure(e);
            }
        }
        return claimed;
    }

    @Override
    Connection lendConnection() {
        return connection == null ? null : lent.proxy;
    }

    @Override
    boolean raiseIsolation(String level) throws SQLException {
        if (connection == null || LEVELS.indexOf(level) <= LEVELS.indexOf(isolation)) {
            return true;
        }
        boolean isSet = lent.trySetIsolation(level);
        isolation = isSet ? level : isolation;
        return isSet;
    }

    @Override
    Runnable watchForSelfWait(Connection waiter, Connection holder) throws SQLException {
        Object[] backends = {PgDriver.readBackend(waiter), PgDriver.readBackend(holder)};
        Future<?> watch = Lease.TIMER.scheduleWithFixedDelay(() -> Pools.WORKERS.execute(() -> endSelfWait(backends)), 2, 2, TimeUnit.SECONDS);
        return () -> watch.cancel(false);
    }

    @Override
    boolean hold(Connection own) throws SQLException {
        return lock == null ? guard.check(own, Contract.HOLD_REQUEST, id.scope(), id.key(), claimed.text("fence"))
            : guard.check(own, Contract.RECORD_CLAIM, lock.listRecordArguments(false));
    }

    @Override
    boolean recordEffects() throws SQLException {
        return guard.call(Guard.CLOSE_TIMEOUT_MS, chooseRecordStatement(), listRecordArguments()).is("ok");
    }

    /**
     * Records that the request has had effects. The record is part of the given transaction, so it counts only if that transaction commits. Throws if
     * another attempt has the key.
     */
    void recordCommit(Connection db) throws SQLException {
        if (id.key() != null) {
            claim.requireHeld(guard.check(db, chooseRecordStatement(), listRecordArguments()));
        }
    }

    @Override
    Row store(Ending ending) throws SQLException {
        if (lease != null && transaction == null) {
            lease.stopAndWait();
        }
        try {
            if (connection != null && ending.mayCommit()) {
                if (commitTransaction(() -> storeSuccess(ending))) {
                    return Row.withOutcome("completed");
                }
                rollBack();
            }
            return id.key() == null ? Row.withOutcome(transaction != null && ending.mayCommit() ? "failed" : "released") : storeAlone(ending);
        } finally {
            if (lease != null) {
                lease.stop();
            }
            endTransaction();
            if (lock != null) {
                lock.release();
            }
        }
    }

    private Row claimKey() {
        byte[] token = new byte[16];
        RANDOM.nextBytes(token);
        AtomicInteger sent = new AtomicInteger();
        Row row;
        int responses;
        try {
            row = sendClaim(sent, id.scope(), id.key(), id.target(), id.hash(), id.previousHash(), token, route.recovers(), transaction != null,
                Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl()));
            responses = 1;
        } catch (SQLException e) {
            row = guard.reportFailure(e);
            responses = List.of("busy", "unavailable").contains(row.outcome()) ? 0 : 1;
        }
        boolean isUnanswered = sent.get() > responses || shortcut != null && shortcut.mayHaveClaimed();
        if (!row.outcome().equals("claimed") && isUnanswered) {
            // A claim was sent but got no reply, so it may have committed. Cancel it, so that a retry need not wait for the lease. Try twice, because
            // the first cancellation may arrive before the claim has committed.
            for (int delay : List.of(500, 5000)) {
                CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS, Pools.WORKERS)
                    .execute(() -> guard.tryCall(CANCEL_TIMEOUT_MS, Contract.CANCEL, id.scope(), id.key(), token));
            }
        }
        return row;
    }

    private Row sendClaim(AtomicInteger sent, Object... arguments) throws SQLException {
        Transaction.ClaimPlace place = transaction != null && route.recovers() && !route.durableClaim()
            ? transaction.chooseClaimPlace() : Transaction.ClaimPlace.GUARD_POOL;
        if (place != Transaction.ClaimPlace.GUARD_POOL) {
            shortcut = new ClaimShortcut(this, append(arguments, new Guard.Text(id.note())));
            Row row = shortcut.run(place);
            schema = new Guard.Text(row == null ? shortcut.findSchema() : row.text("schema"));
            if (row != null) {
                // claimedHere stays false, so renewals and failures go to the guard's pool, as after its own claim.
                settings = row;
                sealedEarly = connection != null;
                return row;
            }
        } else if (transaction == null || route.needsDurableClaim()) {
            schema = new Guard.Text(findSchema());
        } else {
            settings = beginTransaction(() -> claimIfIdle(sent, append(arguments, new Guard.Text(id.note()))));
            schema = new Guard.Text(settings.text(claimedHere ? "schema" : "name"));
            if (claimedHere) {
                return settings;
            }
            // A statement has already run. Above READ COMMITTED, the transaction therefore has its snapshot, and would never see a claim committed
            // now.
            if (!HandlerConnection.isReadCommitted(settings)) {
                if (!transaction.canBeginAgain()) {
                    if (id.note() != null) {
                        throw new SQLException("the note cannot be stored, because this transaction already has its"
                            + " snapshot and cannot be restarted; set durableClaim", "25001");
                    }
                    lock = KeyLock.take(this, schema);
                    return lock.row();
                }
                endTransaction();
            }
        }
        Object[] withNote = append(arguments, schema, new Guard.Text(id.note()));
        return guard.call(guard.claimTimeoutMs, sent, Contract.CLAIM, withNote);
    }

    private static Object[] append(Object[] first, Object... more) {
        Object[] all = Arrays.copyOf(first, first.length + more.length);
        System.arraycopy(more, 0, all, first.length, more.length);
        return all;
    }

    /**
     * Reads the transaction's settings and schema. If no statement has run in the transaction yet, this method also claims the key on the
     * transaction's connection, and the returned row includes the claim's outcome. Otherwise the caller must make the claim, because committing it on
     * this connection would also commit the earlier statements.
     */
    private Row claimIfIdle(AtomicInteger sent, Object... arguments) throws SQLException {
        claimedHere = !transaction.hasEarlierWork(connection);
        sealedEarly = claimedHere && !sealedLate;
        if (!claimedHere) {
            return guard.queryWithTimeout(connection, Guard.CLOSE_TIMEOUT_MS, Contract.CURRENT_SCHEMA + "; " + HandlerConnection.READ_SETTINGS);
        }
        sent.incrementAndGet();
        return guard.beginReadCommitted(connection, guard.claimTimeoutMs, sealedEarly ? CLAIM_AND_SEAL : CLAIM_HERE, arguments);
    }

    private void sealTransaction() throws SQLException {
        if (connection == null) {
            settings = beginTransaction(() -> {
                sealedEarly = !transaction.hasEarlierWork(connection);
                return guard.query(connection, HandlerConnection.READ_SETTINGS + (sealedEarly ? "; " + Contract.SEAL : ""));
            });
        } else {
            transaction.attach(claim);
        }
        try {
            isolation = HandlerConnection.isReadCommitted(settings) ? LEVELS.get(0) : settings.text("transaction_isolation");
            lent = new HandlerConnection(connection, this);
            sealedLate = lent.placeSeal(settings, claimedHere || sealedEarly, sealedEarly);
        } catch (RuntimeException e) {
            throw new SQLException(e.toString(), "XX000", e);
        }
    }

    private Row storeSuccess(Ending ending) throws SQLException {
        String unseal = lent.formatUnseal();
        if (id.key() == null) {
            guard.query(connection, unseal);
            return Row.withOutcome("completed");
        }
        boolean isCommitting = transaction.allowsCommitStatement();
        String commit = isCommitting ? "; COMMIT" : "";
        return lock == null
            ? guard.query(connection, unseal + Contract.COMPLETE + commit, listSuccessArguments(ending, isCommitting))
            : guard.query(connection, unseal + Contract.STORE + commit,
                lock.listStoreArguments(ending, isCommitting ? "committing" : "open"));
    }

    /** Records a response without committing the handler's writes. If possible, it uses the pool or the connection that made the claim. */
    private Row storeAlone(Ending ending) throws SQLException {
        noteUse();
        if (transaction == null && !claim.lost && ending.mayCommit()) {
            Row row = guard.call(Guard.CLOSE_TIMEOUT_MS, Contract.COMPLETE, listSuccessArguments(ending, false));
            if (row.outcome().equals("completed")) {
                return row;
            }
        }
        Object[] arguments = listStoreArguments(ending, claim.lost || transaction != null && !isUnused() ? "ended" : "none");
        try {
            if (claimedHere) {
                if (connection == null || connection.isClosed()) {
                    endTransaction();
                    connection = transaction.begin(claim);
                }
                connection.rollback();
                return guard.beginReadCommitted(connection, Guard.CLOSE_TIMEOUT_MS, Contract.CLOSE_REQUEST + "; COMMIT", arguments);
            }
            endTransaction();
            if (lock != null) {
                return guard.queryWithTimeout(lock.holder(), Guard.CLOSE_TIMEOUT_MS, Contract.STORE + "; COMMIT", arguments);
            }
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.warning("could not record a response where its key was claimed; trying the guard's pool: " + e);
            endTransaction();
        }
        return guard.call(Guard.CLOSE_TIMEOUT_MS, chooseStoreStatement(), arguments);
    }

    private String chooseStoreStatement() {
        if (transaction == null) {
            return Contract.CLOSE_REQUEST;
        }
        return lock == null ? Contract.CLOSE_HERE : Contract.STORE;
    }

    private Object[] listSuccessArguments(Ending ending, boolean isCommitting) {
        return new Object[] {
            id.scope(), id.key(), claimed.text("fence"), ending.status(), ending.headers(), ending.body(), isCommitting};
    }

    private Object[] listStoreArguments(Ending ending, String state) {
        return lock != null ? lock.listStoreArguments(ending, state)
            : new Object[] {id.scope(), id.key(), claimed.text("fence"), claimed.is("recovered"), id.target(), id.hash(), ending.status(),
                ending.headers(), ending.body(), ending.formatResult(), state, route.recovers(), false, Guard.toSeconds(route.ttl()), schema};
    }

    private String chooseRecordStatement() {
        return lock == null ? Contract.RECORD_COMMIT : Contract.RECORD_CLAIM;
    }

    private Object[] listRecordArguments() {
        return lock == null ? new Object[] {id.scope(), id.key(), claimed.text("fence")} : lock.listRecordArguments(true);
    }

    private void endSelfWait(Object... backends) {
        try {
            if (guard.call(guard.claimTimeoutMs, END_SELF_WAIT, backends).is("ok")) {
                Guard.LOG.severe("a separate transaction waits for a lock of its own request, so it was cancelled; run it after the commit");
            }
        } catch (SQLException e) {
            Guard.LOG.warning("could not check whether a request waits for itself: " + e);
        }
    }

    /** Returns null if the attempt has no lease to keep. */
    private Lease startLease() {
        if (id.key() == null || lock != null || transaction != null && !transaction.hasVisibleClaim()) {
            return null;
        }
        String fence = claimed.text("fence");
        if (transaction == null) {
            return Lease.startExtending(this, fence);
        }
        SpareConnections connections =
            new SpareConnections(guard, claimedHere ? transaction.findPool() : null, route.lease());
        return Lease.startRenewing(this, fence, connections);
    }
}
