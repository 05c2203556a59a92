package io.github.payonce.guard;

/**
 * The work is done, but its result was too large or could not be encoded or decoded. Do not retry. If the job came from a queue, acknowledge its
 * message, and alert an operator: the result may have been a refusal.
 */
public final class ResultNotStoredException extends RunException {
    private static final long serialVersionUID = 1;

    private transient Object value;

    ResultNotStoredException(Throwable cause, Object value) {
        this(cause);
        this.value = value;
    }

    public ResultNotStoredException(Throwable cause) {
        super("the job is done, but its result is not available: it is too large, or could not be encoded or decoded", cause);
    }

    /** Reports a key that an operator has completed with a status other than 2xx. */
    public ResultNotStoredException(int status) {
        super("this job's key was resolved with the status " + status + ", so the job has no result and will not run again", null);
    }

    /** Returns what the job returned, if this call ran it. For later calls, the value is null. */
    public Object value() {
        return value;
    }
}
