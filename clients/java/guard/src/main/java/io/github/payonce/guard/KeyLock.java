package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * Claims a key by holding a lock on one of the guard's connections, instead of committing a row. The guard does this if the handler's transaction
 * runs above READ COMMITTED, already has its snapshot, and cannot be restarted. Such a transaction would never see a newly committed row.
 */
record KeyLock(Attempt attempt, Connection holder, Row row) {
    private static final String ENTER =
        "SELECT guard.require_version(" + Contract.GUARD_VERSION + "); " + Contract.ENTER_IN_SCHEMA;

    /** Claims the key. If the outcome is "claimed", the connection stays open to hold the lock. Otherwise it is closed. */
    static KeyLock take(Attempt attempt, Guard.Text schema) throws SQLException {
        Attempt.Identity id = attempt.id;
        Guard guard = attempt.guard;
        Connection holder = guard.borrow(guard.claimTimeoutMs);
        KeyLock lock = new KeyLock(attempt, holder, null);
        try {
            Row row = guard.beginReadCommitted(holder, guard.claimTimeoutMs, ENTER, id.scope(), id.key(), id.target(), id.hash(),
                id.previousHash(), Guard.toSeconds(attempt.route.lease()), Guard.toSeconds(attempt.route.ttl()), schema);
            if (!row.outcome().equals("claimed")) {
                // If the outcome is a replay, COMMIT waits until the synchronous standby has the stored response. ROLLBACK would not wait.
                guard.queryWithTimeout(holder, guard.claimTimeoutMs, "COMMIT");
                holder.close();
            }
            return new KeyLock(attempt, holder, row);
        } catch (SQLException | RuntimeException e) {
            lock.release();
            throw e;
        }
    }

    Object[] listRecordArguments(boolean hasEffects) {
        Attempt.Identity id = attempt.id;
        return new Object[] {id.scope(), id.key(), row.text("ticket"), id.target(), id.hash(), hasEffects, id.previousHash(),
            Guard.toSeconds(attempt.route.lease()), Guard.toSeconds(attempt.route.ttl())};
    }

    Object[] listStoreArguments(Attempt.Ending ending, String state) {
        Attempt.Identity id = attempt.id;
        Route route = attempt.route;
        return new Object[] {id.scope(), id.key(), row.text("ticket"), id.target(), id.hash(), ending.status(), ending.headers(), ending.body(),
            ending.formatResult(), state, false, id.previousHash(), Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl())};
    }

    void release() {
        try (holder) {
            holder.rollback();
        } catch (SQLException e) {
            Guard.LOG.warning("the connection that locked a key was lost: " + e);
        }
    }
}
