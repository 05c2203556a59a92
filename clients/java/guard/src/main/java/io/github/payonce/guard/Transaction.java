package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;

/** The application's transaction, in which the guard stores the response. Adapters implement it for one request. */
public interface Transaction {
    /**
     * Begins the transaction and returns its connection. If it throws, nothing is left to roll back. It may be called again
     * after {@link #close}. The claim is null if it will be made in this transaction, and then arrives through {@link #attach}.
     */
    Connection begin(Claim claim) throws SQLException;

    /** Returns whether the handler has used the transaction. It is called before a rollback. */
    boolean isUsed();

    /** Sends pending writes, and throws if the transaction can only roll back. */
    void flush() throws SQLException;

    /** Commits, and throws unless {@link Guard#requireConfirmed} accepts the connection's warnings. */
    void commit() throws SQLException;

    /** Rolls back whatever has not committed, and frees the connection. */
    void close() throws SQLException;

    /** Receives a claim that was made in this transaction, before the handler runs. */
    default void attach(Claim claim) {
    }

    /** Returns whether {@link #commitConnection} would also commit statements that ran before {@link #begin} returned. */
    default boolean hasEarlierWork(Connection connection) throws SQLException {
        return !PgDriver.readTransactionState(connection).equals("IDLE");
    }

    /** Returns whether the guard may send COMMIT with its last statement, because {@link #commit} has nothing to do first. */
    default boolean allowsCommitStatement() {
        return false;
    }

    /** Commits without telling the application's data layer, which sees a rollback at {@link #close}. */
    default void commitConnection(Connection connection) throws SQLException {
        connection.clearWarnings();
        connection.commit();
        Guard.requireConfirmed(connection.getWarnings());
    }

    /**
     * Runs a query on a connection that is set up like the one from {@link #begin}, and leaves no transaction open.
     * The guard reads the tenant's schema in this way before a durable claim. Null means that the schema is unknown.
     */
    default String inspect(Inspection query) throws SQLException {
        return null;
    }

    /** A query for {@link #inspect}. */
    interface Inspection {
        String read(Connection connection) throws SQLException;
    }
}
