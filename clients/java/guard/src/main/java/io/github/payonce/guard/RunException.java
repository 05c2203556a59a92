package io.github.payonce.guard;

/** {@link Jobs#run} has no result. A subclass tells a worker what to do, and this class itself reports a lasting fault, such as missing SQL. */
public class RunException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public RunException(String message, Throwable cause) {
        super(message, cause);
    }
}
