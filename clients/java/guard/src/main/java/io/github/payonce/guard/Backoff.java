package io.github.payonce.guard;

import java.sql.SQLException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The growing pauses between the tries of one database call. */
final class Backoff {
    private final long start = System.nanoTime();
    private long pauseMs = 2;

    /** Waits for the next try. It throws the error if a retry cannot help, or would begin after the timeout. */
    void pauseOrThrow(SQLException error, long timeoutMs) throws SQLException {
        if (!Guard.isRetryable(error) || Thread.currentThread().isInterrupted()
                || TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start) + pauseMs >= timeoutMs) {
            throw error;
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(pauseMs));
        pauseMs = Math.min(2 * pauseMs, 250);
    }
}
