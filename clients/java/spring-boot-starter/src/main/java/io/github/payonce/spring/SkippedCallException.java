package io.github.payonce.spring;

/**
 * Leaves an {@link Idempotent} method's aspects when the guard responds instead of the method, with a replay or a refusal.
 * It is no failure, so an aspect should not log it. Nothing that an aspect does with it changes the response.
 * A return value would make an aspect repeat what it does after a success.
 */
public final class SkippedCallException extends RuntimeException {
    private static final long serialVersionUID = 1;

    SkippedCallException() {
        super("payonce responds to this request without running its handler", null, false, false);
    }
}
