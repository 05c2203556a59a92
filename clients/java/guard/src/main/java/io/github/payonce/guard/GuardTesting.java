package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.sql.DataSource;

/** For an application's tests: a stand-in for the guard, and a reset of its keys. */
public final class GuardTesting {
    /** A test library on the class path would prove nothing, because some libraries bring JUnit into production. */
    private static final Pattern TEST_RUNNER =
        Pattern.compile("(org\\.(junit|testng|scalatest|springframework\\.test)|io\\.(cucumber|kotest))\\.");
    private static final Set<StandIn> ACTIVE = ConcurrentHashMap.newKeySet();

    private GuardTesting() {
    }

    /**
     * Replaces the guard in this process with a fake, the stand-in, until the returned StandIn is closed. Nothing is de-duplicated: every guarded
     * handler and job runs with a fake claim, even without a key, and {@code once} always returns true. A route's transaction still commits if the
     * handler succeeds, and rolls back otherwise.
     *
     * @throws IllegalStateException unless a test framework is running the calling thread
     */
    public static StandIn startStandIn() {
        if (!isCalledByTest()) {
            throw new IllegalStateException("the stand-in de-duplicates nothing, so only a test's own thread may start "
                + "it; for development, use PostgreSQL with payonce.initialize-schema=true");
        }
        StandIn standIn = new StandIn();
        ACTIVE.add(standIn);
        return standIn;
    }

    static boolean isCalledByTest() {
        return StackWalker.getInstance()
            .walk(frames -> frames.anyMatch(frame -> TEST_RUNNER.matcher(frame.getClassName()).lookingAt()));
    }

    public static boolean isStandInActive() {
        return !ACTIVE.isEmpty();
    }

    /**
     * Lets a test notice a broken scope function. Framework adapters call this method while the guard is faked by {@link #startStandIn}. If the
     * function throws, this method logs a warning, because the real guard would fail the request. The fake needs no scope, so the result is
     * always "".
     */
    public static String checkScope(Supplier<String> scope) {
        try {
            scope.get();
        } catch (RuntimeException e) {
            Guard.LOG.warning("the route's scope failed, so this request would get 500 without the stand-in: " + e);
        }
        return "";
    }

    /** Returns a claim to pass to a handler that a test calls directly. The key may be null. */
    public static Claim newClaim(String key) {
        return newClaim(key, false, null);
    }

    /** Returns a claim for a handler that a test calls directly, with the given values for {@code recovered} and {@code tx()}. */
    public static Claim newClaim(String key, boolean recovered, Connection tx) {
        StandInAttempt attempt = new StandInAttempt(null, null, key);
        attempt.connection = tx;
        return attempt.newClaim(recovered);
    }

    /** Returns NO_EFFECT if the handler called release on the claim, UNKNOWN if it called abandon, and otherwise null. */
    public static Result readDeclaredResult(Claim claim) {
        return claim.declared;
    }

    /** Deletes every key and stored response. It needs the account that owns the schema. */
    public static void resetKeys(DataSource owner, String schema) throws SQLException {
        try (Connection db = owner.getConnection()) {
            new Guard(owner, schema).commit(db, Guard.CLOSE_TIMEOUT_MS, Contract.RESET);
        }
    }

    /** The handle that {@link #startStandIn} returns. The real guard comes back when every such handle has been closed. */
    public static final class StandIn implements AutoCloseable {
        private StandIn() {
        }

        @Override
        public void close() {
            ACTIVE.remove(this);
        }
    }
}
