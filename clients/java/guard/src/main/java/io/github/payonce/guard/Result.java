package io.github.payonce.guard;

/** What a response means for its idempotency key. */
public enum Result {
    /** The response is stored, and the request's rows commit. */
    SUCCESS,
    /** A final failure, such as a decline: the response is stored, and the rows roll back. */
    FAILURE,
    /** Nothing happened, so a retry runs the handler again. */
    NO_EFFECT,
    /** The work may have been done, so the key is in doubt. */
    UNKNOWN
}
