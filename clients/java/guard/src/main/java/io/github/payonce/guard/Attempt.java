package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.logging.Level;

/** One attempt to run a request or a job. This class manages the transaction, and a subclass claims the key. */
abstract class Attempt {
    /** Whether the log has said why a rejection leaves its key in doubt. */
    private static final AtomicBoolean HAS_EXPLAINED = new AtomicBoolean();

    final Guard guard;
    final Route route;
    final Transaction transaction;
    final Identity id;
    /** The result of the claim. */
    Row opened;
    Claim claim;
    /** Why the transaction did not commit, or null. */
    Exception commitError;
    /** The transaction's connection, or null while none is open. */
    volatile Connection connection;
    private boolean unused;

    /**
     * Identifies a request. If the route has a custom fingerprint, {@code hash} comes from that fingerprint, and {@code previousHash} from the raw
     * body. The guard accepts either, so that keys stored before the fingerprint was configured still get their replay.
     */
    record Identity(String scope, String key, String target, byte[] hash, byte[] previousHash, String note) { }

    /** A response as it is stored. body is null if it is too large to store. If result is null, the HTTP status decides what happens to the key. */
    record Ending(int status, String headers, byte[] body, Result result) {
        boolean mayCommit() {
            return result == null ? status < 400 : result == Result.SUCCESS;
        }

        /** Returns whether the status decides, and is typical of a rate limiter or a login check. */
        boolean isRejection() {
            return result == null && (status == 401 || status == 425 || status == 429);
        }

        String formatResult() {
            return result == null ? "by_status" : result.name().toLowerCase(Locale.ROOT);
        }
    }

    Attempt(Guard guard, Route route, Transaction transaction, Identity id) {
        this.guard = guard;
        this.route = route;
        this.transaction = transaction;
        this.id = id;
    }

    /** Claims a key, and waits if another attempt has it. The handler may run only if {@link #isClaimed} is true for the returned attempt. */
    static Attempt start(Guard guard, Route route, Transaction transaction, Identity id, Waiting waiting) {
        return waiting.open(() -> {
            Attempt attempt = GuardTesting.isStandInActive() ? new StandInAttempt(guard, transaction, id.key())
                : new DatabaseAttempt(guard, route, transaction, id);
            attempt.opened = attempt.open();
            if (attempt.opened.is("in_doubt")) {
                attempt.logDoubt(attempt.opened.text("downstream_key"), "an earlier attempt did not finish");
            }
            return attempt;
        });
    }

    final boolean isClaimed() {
        return opened.outcome().equals("claimed");
    }

    /** Claims the key and begins the transaction. The handler may run if the returned outcome is "claimed". */
    abstract Row open();

    /** Blocks takeovers until the given transaction ends. Returns false if another attempt has the key. */
    abstract boolean hold(Connection own) throws SQLException;

    /** Records, in a separate commit, that the request may have had effects outside its transaction. Returns false if another attempt has the key. */
    abstract boolean recordEffects() throws SQLException;

    /** Ends the transaction and records the response. The guard's SQL decides whether the key is completed, released or in doubt. */
    abstract Row store(Ending ending) throws SQLException;

    /** Returns the connection to give to the handler, or null if there is no transaction. */
    Connection lendConnection() {
        return connection;
    }

    /** See {@link Guard#raiseIsolation}. */
    boolean raiseIsolation(String level) throws SQLException {
        return true;
    }

    /** See {@link Guard#watchForSelfWait}. */
    Runnable watchForSelfWait(Connection waiter, Connection holder) throws SQLException {
        return () -> { };
    }

    /** Ends the attempt. The returned outcome says whether to send the handler's response, a replay or an error. */
    final Row close(Ending ending) {
        // Clear the thread's interrupt flag until the response is stored, because a pool refuses connections to an interrupted thread.
        boolean wasInterrupted = Thread.interrupted();
        try {
            Row row = store(ending);
            boolean staysClaimed = route != null && (route.recovers() || id.note() != null);
            if (row.outcome().equals("abandoned") || row.outcome().equals("failed") && staysClaimed) {
                logDoubt(claim.downstreamKey, unused
                    ? "a handler failed and never used the guard's transaction; it may have written elsewhere"
                    : "an attempt ended without a final result");
            }
            explainRejection(ending, row);
            boolean isOvertaken = transaction != null && row.outcome().equals("replay");
            if (isOvertaken && (claim.lost || ending.mayCommit() && !unused)) {
                String name = Values.describeKey(id.key(), claim.downstreamKey);
                Guard.LOG.warning(Contract.DISCARDED_MESSAGE + ": " + name);
            }
            return row;
        } catch (SQLException e) {
            Guard.LOG.log(Level.SEVERE, "could not record a response; its idempotency key may be in doubt: "
                + Values.describeKey(id.key(), claim.downstreamKey), e);
            return Row.withError("unconfirmed", e);
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Returns whether a failed attempt's caller gets the stored response, as when a webhook has settled the key. */
    final boolean isSettled(Row closed) {
        return id.note() != null && closed.outcome().equals("replay");
    }

    /** Says once how to keep a rejected request's key out of doubt. */
    private static void explainRejection(Ending ending, Row closed) {
        if (closed.outcome().equals("abandoned") && ending.isRejection() && !HAS_EXPLAINED.getAndSet(true)) {
            Guard.LOG.warning(Contract.NOT_RELEASED_MESSAGE);
        }
    }

    private void logDoubt(String downstreamKey, String reason) {
        if (id.key() != null) {
            String name = Values.describeKey(id.key(), downstreamKey);
            Guard.LOG.warning(reason + ", so its key is in doubt: " + name);
        }
    }

    /** Begins the transaction and runs {@code first} in it. If this method throws, no transaction is open. */
    final Row beginTransaction(Guard.Call first) throws SQLException {
        // After a database restart, the pool may hand out several dead connections in a row, so retry.
        for (Backoff backoff = new Backoff();;) {
            try {
                connection = transaction.begin(claim);
            } catch (SQLException e) {
                throw Pools.isExhausted(e) ? new Guard.PoolFullException(e) : e;
            }
            try {
                return first.run();
            } catch (SQLException e) {
                endTransaction();
                backoff.pauseOrThrow(e, guard.claimTimeoutMs);
            } catch (RuntimeException e) {
                endTransaction(); // Otherwise the transaction stays bound to this thread, and a later request's writes would be lost in it.
                throw new SQLException(e.toString(), "XX000", e);
            }
        }
    }

    /** Returns the schema in which the transaction will work, or null if there is no transaction. It leaves no transaction open. */
    final String findSchema() throws SQLException {
        return inspect(guard, transaction, this::readSchema);
    }

    final String readSchema(Connection db) throws SQLException {
        return guard.queryWithTimeout(db, Guard.CLOSE_TIMEOUT_MS, Contract.CURRENT_SCHEMA).text("name");
    }

    /**
     * Returns the key of a header that may repeat one key. The guard's SQL decides, because a stored key may be
     * the whole header. The transaction's database is asked if its account may call that SQL.
     */
    static String resolveKey(Guard guard, Transaction transaction, String scope, String header) throws SQLException {
        String key = null;
        try {
            key = inspect(guard, transaction, db ->
                guard.queryWithTimeout(db, guard.claimTimeoutMs, Contract.RESOLVE_KEY, scope, header).text("key"));
        } catch (SQLException e) {
            if (!"42501".equals(e.getSQLState())) {
                throw e;
            }
        }
        return key != null ? key : guard.call(guard.claimTimeoutMs, Contract.RESOLVE_KEY, scope, header).text("key");
    }

    static String inspect(Guard guard, Transaction transaction, Transaction.Inspection query) throws SQLException {
        for (Backoff backoff = new Backoff(); transaction != null;) {
            try {
                return transaction.inspect(query);
            } catch (SQLException e) {
                if (Pools.isExhausted(e)) {
                    throw new Guard.PoolFullException(e);
                }
                backoff.pauseOrThrow(e, guard.claimTimeoutMs);
            }
        }
        return null;
    }

    /** Runs {@code last}, the call that stores the response. If its outcome is "completed", commits and ends the transaction and returns true. */
    final boolean commitTransaction(Guard.Call last) {
        try {
            transaction.flush();
            if (!last.run().outcome().equals("completed")) {
                return false;
            }
            transaction.commit();
            endTransaction();
            return true;
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.log(Level.SEVERE, "could not commit the handler's transaction", e);
            commitError = e;
            return false;
        }
    }

    /** Rolls the transaction back, if it is still open. The key stays claimed. */
    final void rollBack() {
        noteUse();
        endTransaction();
    }

    /**
     * Remembers whether the handler has used the transaction. Call this method before a rollback, because the rollback erases that information. Does
     * nothing for a {@link StandInAttempt} (the fake for tests), whose {@code route} is null.
     */
    final void noteUse() {
        if (connection != null && route != null) {
            unused = !transaction.isUsed();
        }
    }

    final boolean isUnused() {
        return unused;
    }

    final void endTransaction() {
        if (connection == null) {
            return;
        }
        connection = null;
        try {
            transaction.close();
        } catch (SQLException e) {
            Guard.LOG.log(Level.SEVERE, "could not end the handler's transaction", e);
        }
    }
}
