package io.github.payonce.guard;

/** A function that {@link Jobs#run} runs once per key. Its exception reaches the caller unchanged. */
@FunctionalInterface
public interface Job<T, E extends Exception> {
    /** Does the work and returns the result to store, or null. The work must be finished on return, so do not return a Future. */
    T run(Claim claim) throws E;
}
