package io.github.payonce.guard;

/** An attempt did not finish or called Claim.abandon, so the work may have been done. Stop retrying the message, and alert an operator. */
public final class InDoubtException extends RunException {
    private static final long serialVersionUID = 1;

    public InDoubtException() {
        super("an attempt at this job did not finish, so the work may have been done; check, and then resolve the key", null);
    }
}
