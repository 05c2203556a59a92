package io.github.payonce.spring;

/**
 * Leaves an {@link Idempotent} method's advice when the guard responds instead of the method, with a replay or a refusal.
 * It is no failure. It extends Error so that it passes {@code catch (Exception e)}, and {@code @AfterThrowing} advice does not get it.
 * An aspect that catches Throwable should rethrow it. A return value would make an aspect repeat what it does after a success.
 */
public final class SkippedCall extends Error {
    private static final long serialVersionUID = 1;

    SkippedCall() {
        super("payonce responds to this request without running its handler", null, false, false);
    }
}
