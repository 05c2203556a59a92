package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * A claim that is a lock on one of the guard's connections. It serves a transaction above READ COMMITTED that is already open
 * and cannot begin again, because that transaction would never see a row that is committed now.
 */
record KeyLock(Attempt attempt, Connection holder, Row row) {
    /** Claims the key. The connection stays open only if the row's outcome is claimed. */
    static KeyLock take(Attempt attempt, Guard.Text schema) throws SQLException {
        Attempt.Identity id = attempt.id;
        Guard guard = attempt.guard;
        Connection holder = guard.borrow(guard.claimTimeoutMs);
        KeyLock lock = new KeyLock(attempt, holder, null);
        try {
            Row row = guard.beginReadCommitted(holder, guard.claimTimeoutMs, Contract.ENTER_IN_SCHEMA, id.scope(), id.key(), id.target(), id.hash(),
                id.previousHash(), Guard.toSeconds(attempt.route.lease()), Guard.toSeconds(attempt.route.ttl()), schema);
            if (!row.outcome().equals("claimed")) {
                guard.queryWithTimeout(holder, guard.claimTimeoutMs, "COMMIT"); // A standby must confirm a replay.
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
            ending.formatResult(), state, route.store408(), id.previousHash(), Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl())};
    }

    void release() {
        try (holder) {
            holder.rollback();
        } catch (SQLException e) {
            Guard.LOG.warning("the connection that locked a key was lost: " + e);
        }
    }
}
