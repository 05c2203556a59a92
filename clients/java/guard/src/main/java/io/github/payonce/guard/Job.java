package io.github.payonce.guard;

/** A function that {@link Jobs#run} runs once per key. Its exception reaches the caller unchanged. */
@FunctionalInterface
public interface Job<T, E extends Exception> {
    /** Does the work and returns the result to store, or null. It must finish before it returns. */
    T run(Claim claim) throws E;
}
