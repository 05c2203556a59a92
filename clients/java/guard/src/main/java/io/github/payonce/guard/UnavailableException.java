package io.github.payonce.guard;

import java.time.Duration;

/**
 * No database connection was free, the database did not respond, or it did not confirm the stored result or the commit.
 * Retry later with the same key.
 */
public final class UnavailableException extends RunException {
    private static final long serialVersionUID = 1;

    private final Duration retryAfter;

    public UnavailableException(Duration retryAfter, Throwable cause) {
        super("the database did not claim this job's key or confirm its result; retry later", cause);
        this.retryAfter = retryAfter;
    }

    /** Returns how long to wait before the next call. */
    public Duration retryAfter() {
        return retryAfter;
    }
}
