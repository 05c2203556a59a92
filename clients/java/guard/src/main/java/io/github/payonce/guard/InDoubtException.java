package io.github.payonce.guard;

import java.time.Instant;

/** An attempt did not finish or called Claim.abandon, so the work may have been done. Stop retrying the message, and alert an operator. */
public final class InDoubtException extends RunException {
    private static final long serialVersionUID = 1;

    private final String downstreamKey;
    private final Instant firstAttemptAt;

    public InDoubtException() {
        this(null, null);
    }

    public InDoubtException(String downstreamKey, Instant firstAttemptAt) {
        super("an attempt at this job did not finish, so the work may have been done; check, and then resolve the key"
            + (downstreamKey == null ? "" : "; its downstream key is " + downstreamKey), null);
        this.downstreamKey = downstreamKey;
        this.firstAttemptAt = firstAttemptAt;
    }

    /** Returns the key under which a provider may know the unfinished attempt. */
    public String downstreamKey() {
        return downstreamKey;
    }

    /** Returns when the key was first claimed, or null if that is not known. */
    public Instant firstAttemptAt() {
        return firstAttemptAt;
    }
}
