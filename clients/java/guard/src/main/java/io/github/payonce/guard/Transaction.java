package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;

/** The application's transaction, in which the guard stores the response. Adapters implement it for one request. */
public interface Transaction {
    /**
     * Begins the transaction and returns its connection. If it throws, nothing is left to roll back. It may be called again after {@link #close}. If
     * the key has not been claimed yet, claim is null, and {@link #attach} supplies it later.
     */
    Connection begin(Claim claim) throws SQLException;

    /** Returns whether the handler has used the transaction. It is called before a rollback. */
    boolean isUsed();

    /** Sends pending writes, and throws if the transaction can only roll back. */
    void flush() throws SQLException;

    /** Commits. It must pass the connection's warnings to {@link Guard#requireConfirmed}, which throws if the standby did not confirm the commit. */
    void commit() throws SQLException;

    /** Rolls back whatever has not committed, and frees the connection. */
    void close() throws SQLException;

    /** Receives a claim that was made after {@link #begin}, before the handler runs. */
    default void attach(Claim claim) {
    }

    /**
     * Returns whether statements have already run in the transaction. If so, the guard must claim the key on another connection, because committing
     * the claim on this one would commit those statements too.
     */
    default boolean hasEarlierWork(Connection connection) throws SQLException {
        return !PgDriver.readTransactionState(connection).equals("IDLE");
    }

    /** Returns whether the transaction can be restarted with {@link #close} and {@link #begin} without losing any state that it began with. */
    default boolean canBeginAgain() {
        return true;
    }

    /**
     * Routes the handler's statements through the given wrapper of the connection, so that the guard can postpone the transaction's snapshot until
     * the handler's first statement. Returns false if that is not possible.
     */
    default boolean lend(Connection view) {
        return false;
    }

    /**
     * Returns whether the guard may send COMMIT together with its last statement. That is safe only if {@link #commit} has nothing to do before
     * committing.
     */
    default boolean allowsCommitStatement() {
        return false;
    }

    /** Commits a connection, and throws if the synchronous standby did not confirm the commit. */
    default void commitConnection(Connection connection) throws SQLException {
        connection.clearWarnings();
        connection.commit();
        Guard.requireConfirmed(connection.getWarnings());
    }

    /**
     * Runs a query on a connection that is set up like the one from {@link #begin}, and leaves no transaction open. If
     * {@link Route#needsDurableClaim} is true, the guard uses this method to read the tenant's schema before it claims the key. Return null if the
     * schema is unknown.
     */
    default String inspect(Inspection query) throws SQLException {
        return null;
    }

    /** A query for {@link #inspect}. */
    interface Inspection {
        String read(Connection connection) throws SQLException;
    }
}
