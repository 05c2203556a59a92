package io.github.payonce.guard;

/** The key was first used with other arguments, or under another database schema. A retry cannot succeed. */
public final class MismatchException extends RunException {
    private static final long serialVersionUID = 1;

    public MismatchException() {
        super("this key was first used with other arguments or under another database schema", null);
    }
}
