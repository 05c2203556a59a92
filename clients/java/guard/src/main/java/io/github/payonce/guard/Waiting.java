package io.github.payonce.guard;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * For adapters: the limits for a duplicate request that waits while another attempt has its key.
 *
 * @param time the longest wait
 * @param waiters the number of duplicates that are waiting; one guard's requests share this counter
 * @param maxWaiters the limit for waiters; if it is already reached, this duplicate does not wait
 */
public record Waiting(Duration time, AtomicInteger waiters, int maxWaiters) {
    /** The default for maxWaiters if a waiting duplicate blocks only its caller's own thread, as a job does. */
    public static final int MAX_FREE_WAITERS = 256;
    /** The default for maxWaiters if each waiting duplicate occupies a thread or a connection from a pool of unknown size. */
    public static final int MAX_HOLDING_WAITERS = 2;
    static final Waiting NEVER = new Waiting(Duration.ZERO, null, 0);
    private static final long FIRST_PAUSE_MS = 20;
    private static final long LONGEST_PAUSE_MS = 500;

    /**
     * Tries to claim the key, and returns the last try. While another attempt has the key, it keeps trying until {@code time} has passed, unless
     * {@code maxWaiters} duplicates are already waiting. Between tries, it holds none of the guard's connections or locks.
     */
    Attempt open(Supplier<Attempt> attempts) {
        Attempt attempt = attempts.get();
        if (!isConflict(attempt) || time.isZero() || waiters.getAndUpdate(count -> count < maxWaiters ? count + 1 : count) >= maxWaiters) {
            return attempt;
        }
        try {
            long start = System.nanoTime();
            for (long pauseMs = FIRST_PAUSE_MS;; pauseMs = Math.min(pauseMs * 3 / 2, LONGEST_PAUSE_MS)) {
                long leftMs = TimeUnit.MILLISECONDS.convert(time.minusNanos(System.nanoTime() - start));
                if (leftMs <= 0) {
                    return attempt;
                }
                Thread.sleep(Math.min(pauseMs, leftMs));
                attempt = attempts.get();
                if (!isConflict(attempt)) {
                    return attempt;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return attempt;
        } finally {
            waiters.decrementAndGet();
        }
    }

    private static boolean isConflict(Attempt attempt) {
        return attempt.opened.outcome().equals("conflict");
    }
}
