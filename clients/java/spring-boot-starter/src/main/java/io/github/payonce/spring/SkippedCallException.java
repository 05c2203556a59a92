package io.github.payonce.spring;

/**
 * Thrown through the aspects of an {@link Idempotent} method when the guard skips the method and sends a replay or a refusal. It is not a failure, so
 * an aspect should not log it. Nothing that an aspect does with it changes the response. The guard throws instead of returning, so that aspects do
 * not repeat what they do after a success.
 */
public final class SkippedCallException extends RuntimeException {
    private static final long serialVersionUID = 1;

    SkippedCallException() {
        super("payonce responds to this request without running its handler", null, false, false);
    }
}
