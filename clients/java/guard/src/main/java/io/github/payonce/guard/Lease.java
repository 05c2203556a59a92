package io.github.payonce.guard;

import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** Keeps the key of a running handler, by prolonging its lease three times per lease length. */
final class Lease {
    static final ScheduledThreadPoolExecutor TIMER = new ScheduledThreadPoolExecutor(1, Pools::newDaemon);
    static final int TICKS_PER_LEASE = 3;
    /** A hung handler loses its key after this many lease lengths. */
    private static final int MAX_LEASES = 10;

    static {
        TIMER.setRemoveOnCancelPolicy(true);
        // This empty task saves a thread wake-up for each request. The executor wakes its thread only if a new task is
        // due before all others. A tick is typically due in 20 seconds, and the empty task is always due within 5.
        TIMER.scheduleWithFixedDelay(() -> { }, 5, 5, TimeUnit.SECONDS);
    }

    private final ReadWriteLock calls = new ReentrantReadWriteLock();
    private final Guard.Call prolong;
    private final long lastTick;
    private final Future<?> ticks;
    private volatile boolean stopped;

    private Lease(Duration length, int prolongedLeases, Guard.Call prolong) {
        this.prolong = prolong;
        long period = length.toNanos() / TICKS_PER_LEASE;
        lastTick = System.nanoTime() + length.toNanos() * prolongedLeases + period / 2;
        ticks = TIMER.scheduleWithFixedDelay(this::tick, period, period, TimeUnit.NANOSECONDS);
    }

    /** For an attempt without a transaction: extends the lease in the key's row. */
    static Lease startExtending(Attempt attempt, String fence) {
        return new Lease(attempt.route.lease(), MAX_LEASES, () ->
            attempt.guard.call(attempt.guard.claimTimeoutMs, Contract.EXTEND_REQUEST, listArguments(attempt, fence)));
    }

    /**
     * For an attempt with a transaction: records renewals beside the key's row. Above READ COMMITTED, an update of the
     * row itself would make the handler's commit fail.
     */
    static Lease startRenewing(Attempt attempt, String fence, SpareConnections connections) {
        return new Lease(attempt.route.lease(), MAX_LEASES - 1,
            () -> connections.call(Contract.RENEW, listArguments(attempt, fence)));
    }

    void stop() {
        stopped = true;
        ticks.cancel(false);
    }

    /** Also waits for running calls. A late extension could prolong a lease that the attempt has just ended. */
    void stopAndWait() {
        stop();
        calls.writeLock().lock();
        calls.writeLock().unlock();
    }

    /** Each call gets a thread, so that one which hangs delays neither the next tick nor another request's. */
    private void tick() {
        if (System.nanoTime() - lastTick < 0) {
            Pools.WORKERS.execute(this::call);
        }
    }

    private void call() {
        calls.readLock().lock();
        try {
            if (!stopped) {
                prolong.run();
            }
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.warning("could not renew the lease of a running request or job: " + e);
        } finally {
            calls.readLock().unlock();
        }
    }

    private static Object[] listArguments(Attempt attempt, String fence) {
        return new Object[] {attempt.id.scope(), attempt.id.key(), fence, Guard.toSeconds(attempt.route.lease())};
    }
}
