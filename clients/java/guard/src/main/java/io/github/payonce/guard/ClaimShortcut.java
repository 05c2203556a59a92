package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * One try to commit a durable claim on the application's connection, which saves round trips. If it does not succeed,
 * the caller claims on the guard's pool with the same token, so one cancellation covers both claims.
 */
final class ClaimShortcut {
    /**
     * PostgreSQL evaluates this before it calls the claim's function, and returns no row if it is false. That function
     * raises synchronous_commit from off to on, but a session that has chosen a level in between could lose the claim
     * in a failover. The view pg_settings is slow, so it comes last.
     */
    private static final String IF_SUITABLE = " WHERE pg_catalog.current_setting('transaction_read_only') = 'off'"
        + " AND pg_catalog.current_setting('default_transaction_isolation') = 'read committed'"
        + " AND CASE WHEN pg_catalog.current_setting('synchronous_commit') IN ('off', 'on', 'remote_apply') THEN true"
        + " ELSE (SELECT setting = reset_val FROM pg_catalog.pg_settings WHERE name = 'synchronous_commit') END";
    private static final String CLAIM = DatabaseAttempt.SELECT_CLAIM + IF_SUITABLE + "; COMMIT";
    private static final String CLAIM_AND_SEAL = CLAIM + "; BEGIN; " + Contract.SEAL;

    private final Attempt attempt;
    private final Object[] arguments;
    private Backoff backoff;
    private Row row;
    private SQLException error;
    private String schema;
    private boolean mayHaveClaimed;

    ClaimShortcut(Attempt attempt, Object... arguments) {
        this.attempt = attempt;
        this.arguments = arguments;
    }

    /**
     * Returns the claim's result, or null if the caller must claim on the guard's pool. A transaction is open
     * afterwards only if there is a result and the place is TRANSACTION. That transaction is sealed.
     */
    Row run(Transaction.ClaimPlace place) throws SQLException {
        try {
            if (place == Transaction.ClaimPlace.TRANSACTION) {
                claimInTransaction();
            } else {
                schema = Attempt.inspect(attempt.guard, attempt.transaction, this::claimOrReadSchema);
            }
        } catch (SQLException e) {
            // After a failed claim, the adapter's complaint about the closed connection would hide the cause.
            throw error == null ? e : error;
        }
        if (error != null && Guard.isTransient(error)) {
            backoff.pauseOrThrow(error, attempt.guard.claimTimeoutMs);
        }
        mayHaveClaimed &= row == null;
        return row;
    }

    /** Returns the schema in which the transaction will work. It asks the database only if {@link #run} has not. */
    String findSchema() throws SQLException {
        return schema != null ? schema : attempt.findSchema();
    }

    /** Returns whether a claim may have committed although {@link #run} has not returned it. */
    boolean mayHaveClaimed() {
        return mayHaveClaimed;
    }

    private void claimInTransaction() throws SQLException {
        attempt.beginTransaction(() -> {
            if (attempt.transaction.hasEarlierWork(attempt.connection)) {
                attempt.transaction.noteRefusedClaim();
            } else {
                send(attempt.connection, CLAIM_AND_SEAL);
            }
            return row;
        });
        if (row == null) {
            attempt.endTransaction();
        }
    }

    /** A failed claim must not throw here: the adapter would roll back, which detaches the request's JPA entities. */
    private String claimOrReadSchema(Connection db) throws SQLException {
        if (backoff == null && !attempt.transaction.hasEarlierWork(db)) {
            send(db, CLAIM);
            if (error != null) {
                db.rollback();
                return null;
            }
        }
        return row != null ? row.text("schema") : attempt.readSchema(db);
    }

    private void send(Connection db, String sql) {
        backoff = new Backoff();
        try {
            Row reply = attempt.guard.beginReadCommitted(db, attempt.guard.claimTimeoutMs, sql, arguments);
            row = reply.outcome() == null ? null : reply;
            mayHaveClaimed = row != null;
        } catch (SQLException e) {
            error = e;
            mayHaveClaimed = !Guard.isKeyLocked(e);
        }
        if (row == null && (error == null || !Guard.isTransient(error))) {
            attempt.transaction.noteRefusedClaim();
        }
    }
}
