package io.github.payonce.guard;

/**
 * An earlier call did the work and got its result, which was too large or could not be encoded or decoded. Do not
 * retry. Acknowledge the job's message, and alert an operator: that result may have been a refusal.
 */
public final class ResultNotStoredException extends RunException {
    private static final long serialVersionUID = 1;

    public ResultNotStoredException(Throwable cause) {
        super("the job is done, but its result is not available: it is too large, or could not be encoded or decoded", cause);
    }

    /** Reports a key that an operator has completed with a status other than 2xx. */
    public ResultNotStoredException(int status) {
        super("this job's key was resolved with the status " + status + ", so the job has no result and will not run again", null);
    }
}
