package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;

/** A transaction on a connection of its own, which the handler reaches only through its claim. */
final class JdbcTransaction implements Transaction {
    private final DataSource pool;
    private final AtomicBoolean warned;
    private Connection connection;
    private Claim owner;
    private boolean hadAutoCommit;

    /** {@code warned} records that the warning about an unused transaction has been logged. All requests of a route, or all jobs, share it. */
    JdbcTransaction(DataSource pool, AtomicBoolean warned) {
        this.warned = warned;
        this.pool = pool;
    }

    @Override
    public Connection begin(Claim claim) throws SQLException {
        owner = claim;
        connection = pool.getConnection();
        try {
            hadAutoCommit = connection.getAutoCommit();
            connection.setAutoCommit(false);
        } catch (SQLException e) {
            connection.close();
            throw e;
        }
        return connection;
    }

    @Override
    public String inspect(Inspection query) throws SQLException {
        try (Connection db = pool.getConnection()) {
            String result = query.read(db);
            if (!db.getAutoCommit()) {
                db.rollback();
            }
            return result;
        }
    }

    @Override
    public DataSource findPool() {
        return pool;
    }

    @Override
    public void attach(Claim claim) {
        owner = claim;
    }

    @Override
    public boolean lend(Connection view) {
        return true; // Claim.tx() already returns the wrapper, and the handler has no other way to reach the connection.
    }

    /**
     * Returns false if the connection came with auto-commit off. Such a connection may come from a test's DataSource, which intercepts commit() so
     * that it can roll everything back later. A COMMIT statement would bypass that, and really commit.
     */
    @Override
    public boolean allowsCommitStatement() {
        return hadAutoCommit;
    }

    @Override
    public boolean isUsed() {
        return owner == null || owner.hasGivenConnection();
    }

    @Override
    public void flush() {
        if (!isUsed() && !warned.getAndSet(true)) {
            Guard.LOG.warning("a handler succeeded without using its transaction; a retry may repeat every write that is not on Claim.tx()");
        }
    }

    @Override
    public void commit() throws SQLException {
        commitConnection(connection);
    }

    @Override
    public void close() throws SQLException {
        try (Connection ending = connection) {
            ending.rollback();
        }
    }
}
