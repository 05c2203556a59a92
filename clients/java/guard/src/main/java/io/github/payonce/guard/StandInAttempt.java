package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;

/** An attempt in a test. It has no key in any database, and only commits or rolls back the application's transaction. */
final class StandInAttempt extends Attempt {
    StandInAttempt(Guard guard, Transaction transaction, String key) {
        super(guard, null, transaction, new Identity(null, key, null, null, null, null));
    }

    Claim newClaim(boolean recovered) {
        return new Claim(this, UUID.randomUUID().toString(), recovered, null);
    }

    @Override
    Row open() {
        claim = newClaim(false);
        Row claimed = Row.withOutcome("claimed");
        try {
            return transaction == null ? claimed : beginTransaction(() -> claimed);
        } catch (SQLException e) {
            return guard.reportFailure(e);
        }
    }

    @Override
    boolean hold(Connection own) {
        return true;
    }

    @Override
    boolean recordEffects() {
        return true;
    }

    @Override
    Row store(Ending ending) {
        Row completed = Row.withOutcome("completed");
        boolean failed = connection != null && ending.mayCommit() && !commitTransaction(() -> completed);
        endTransaction();
        return failed ? Row.withOutcome("failed") : completed;
    }
}
