package io.github.payonce.guard;

import java.time.Duration;
import java.util.function.Consumer;

/** The options of {@link Jobs#run}. Begin with {@link #defaults}. Each method returns a copy, so threads can share an instance. */
public final class RunOptions {
    /** The note as JSON, or null. */
    String note;
    private boolean recovers;
    private boolean transaction;
    private boolean durableClaim;
    private Duration lease = Duration.ofMinutes(1);
    private Duration ttl = Guard.EVENT_TTL;
    private int limit = 1 << 20;
    private Duration waitFor = Duration.ZERO;

    private RunOptions() {
    }

    /** Returns the default options: a lease of 60 seconds, a TTL of three years and a result limit of 1 MiB. All other options are off. */
    public static RunOptions defaults() {
        return new RunOptions();
    }

    /** Declares that the job checks Claim.recovered, so it may run again for a key in doubt. */
    public RunOptions recovers(boolean value) {
        return change(copy -> copy.recovers = value);
    }

    /**
     * Runs the job in a transaction that commits together with its result. If the job throws, the transaction rolls back, and a retry runs it again.
     */
    public RunOptions transaction(boolean value) {
        return change(copy -> copy.transaction = value);
    }

    /**
     * Makes the guard always commit the claim on its own pool, before the job's transaction begins. Has no effect on a job without a transaction.
     *
     * <p>Without this option, the guard normally commits the claim in a separate transaction on the job's connection. In rare cases it only locks the
     * key while the job runs. Unlike a committed claim, that lock does not survive a crash.
     */
    public RunOptions durableClaim(boolean value) {
        return change(copy -> copy.durableClaim = value);
    }

    /**
     * Stores what the job is for, as a Map or a record of at most 2 kB. Unless the first attempt succeeds or calls
     * Claim.release, the key is kept until a {@link Reconciler} settles it.
     */
    public RunOptions note(Object value) {
        String json = Arguments.formatNote(value);
        return change(copy -> copy.note = json);
    }

    /** How long a stalled or crashed attempt may keep its key. */
    public RunOptions lease(Duration value) {
        Values.require(isPositiveUpTo(value, Duration.ofDays(1)), "the lease must be between 1 millisecond and 1 day");
        return change(copy -> copy.lease = value);
    }

    /** How long a result is replayed. It must exceed the time during which the queue may redeliver a message. */
    public RunOptions ttl(Duration value) {
        Values.require(isPositiveUpTo(value, Duration.ofDays(3650)), "the ttl must be between 1 millisecond and 3650 days");
        return change(copy -> copy.ttl = value);
    }

    /** The maximum size of a stored result, in bytes. */
    public RunOptions limit(int value) {
        Values.require(value > 0, "the limit must be positive");
        return change(copy -> copy.limit = value);
    }

    /** How long a duplicate waits for the attempt that is running, before it throws {@link InProgressException}. */
    public RunOptions waitFor(Duration value) {
        Values.require(value != null && !value.isNegative(), "the time to wait must be zero or positive");
        return change(copy -> copy.waitFor = value);
    }

    /** For adapters: returns whether the job runs in a transaction. */
    public boolean hasTransaction() {
        return transaction;
    }

    /** For adapters: returns how long a duplicate waits. */
    public Duration waitTime() {
        return waitFor;
    }

    Route toRoute() {
        Values.require(lease.compareTo(ttl) <= 0, "the lease is longer than the ttl");
        return new Route(recovers, false, lease, ttl, limit, null, null, durableClaim);
    }

    private RunOptions change(Consumer<RunOptions> change) {
        RunOptions copy = new RunOptions();
        copy.recovers = recovers;
        copy.transaction = transaction;
        copy.durableClaim = durableClaim;
        copy.lease = lease;
        copy.ttl = ttl;
        copy.limit = limit;
        copy.note = note;
        copy.waitFor = waitFor;
        change.accept(copy);
        return copy;
    }

    private static boolean isPositiveUpTo(Duration value, Duration most) {
        return value != null && value.compareTo(Duration.ofMillis(1)) >= 0 && value.compareTo(most) <= 0;
    }
}
