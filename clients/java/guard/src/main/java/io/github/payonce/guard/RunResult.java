package io.github.payonce.guard;

/**
 * The result of a job that is done.
 *
 * @param value the job's result, decoded from the stored JSON, or as the job returned it if it could not be stored
 * @param replayed whether an earlier call did the work
 */
public record RunResult<T>(T value, boolean replayed) { }
