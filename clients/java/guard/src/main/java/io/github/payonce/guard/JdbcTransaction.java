package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** A transaction on a connection of its own, which the handler reaches only through its claim. */
final class JdbcTransaction implements Transaction {
    private final DataSource pool;
    private Connection connection;
    private Claim owner;

    JdbcTransaction(DataSource pool) {
        this.pool = pool;
    }

    @Override
    public Connection begin(Claim claim) throws SQLException {
        owner = claim;
        connection = pool.getConnection();
        try {
            connection.setAutoCommit(false);
        } catch (SQLException e) {
            connection.close();
            throw e;
        }
        return connection;
    }

    @Override
    public boolean isUsed() {
        return owner.hasGivenConnection();
    }

    @Override
    public void flush() {
        // JDBC has no pending writes.
    }

    @Override
    public void commit() throws SQLException {
        connection.clearWarnings();
        connection.commit();
        Guard.requireConfirmed(connection.getWarnings());
    }

    @Override
    public void close() throws SQLException {
        try (Connection ending = connection) {
            ending.rollback();
        }
    }
}
