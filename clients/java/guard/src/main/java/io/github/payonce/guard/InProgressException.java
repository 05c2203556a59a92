package io.github.payonce.guard;

import java.time.Duration;

/** The job is running elsewhere, or this attempt has lost its lease. Do not acknowledge the message; retry later. */
public final class InProgressException extends RunException {
    private static final long serialVersionUID = 1;

    private final Duration retryAfter;

    public InProgressException(Duration retryAfter) {
        super("another attempt is running this job; retry later", null);
        this.retryAfter = retryAfter;
    }

    /** Returns how long to wait before the next call. */
    public Duration retryAfter() {
        return retryAfter;
    }
}
