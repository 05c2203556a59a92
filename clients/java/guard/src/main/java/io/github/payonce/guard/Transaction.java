package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;

/** The application's transaction, in which the guard stores the response. Adapters implement it for one request. */
public interface Transaction {
    /** Begins the transaction and returns its connection. If it throws, nothing is left to roll back. */
    Connection begin(Claim claim) throws SQLException;

    /** Returns whether the handler has used the transaction. It is called before a rollback. */
    boolean isUsed();

    /** Sends pending writes, and throws if the transaction can only roll back. */
    void flush() throws SQLException;

    /** Commits, and throws unless {@link Guard#requireConfirmed} accepts the connection's warnings. */
    void commit() throws SQLException;

    /** Rolls back whatever has not committed, and frees the connection. */
    void close() throws SQLException;
}
