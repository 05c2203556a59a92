package io.github.payonce.guard;

/**
 * Thrown when {@link Jobs#run} cannot return a result. Each subclass tells a worker what to do next. An instance of this class itself reports a
 * permanent fault, such as missing SQL.
 */
public class RunException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public RunException(String message, Throwable cause) {
        super(message, cause);
    }
}
