package io.github.payonce.guard;

/** The key was first used with other arguments, or under another database schema. A retry cannot succeed. */
public final class MismatchException extends RunException {
    private static final long serialVersionUID = 1;

    private final boolean inDoubt;

    public MismatchException() {
        this(false);
    }

    public MismatchException(boolean inDoubt) {
        super("this key was first used with other arguments or under another database schema"
            + (inDoubt ? "; that attempt did not finish, so its work may have been done" : ""), null);
        this.inDoubt = inDoubt;
    }

    /** Returns whether the first attempt did not finish. If so, alert an operator, as for {@link InDoubtException}. */
    public boolean inDoubt() {
        return inDoubt;
    }
}
