package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** The application's transaction, in which the guard stores the response. Adapters implement it for one request. */
public interface Transaction {
    /**
     * Begins the transaction and returns its connection. If this method throws, it must leave no transaction open. The guard may call this method
     * again after {@link #close}. If the key has not been claimed yet, claim is null, and {@link #attach} supplies it later.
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

    /**
     * Returns whether the guard may restart the transaction by calling {@link #close} and then {@link #begin}. Return false if the application would
     * lose state, such as JPA entities that the request has already loaded.
     */
    default boolean canBeginAgain() {
        return true;
    }

    /**
     * Makes the handler use {@code view}, the guard's wrapper of the connection. Returns false if that is not possible.
     *
     * <p>The wrapper tells the guard when the handler sends its first statement, so the guard can hold back its own SQL until then. This matters
     * above READ COMMITTED, where the first query fixes the transaction's snapshot. If the guard's SQL ran earlier, the handler could read stale
     * rows.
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

    /** Returns the pool that {@link #begin} uses, so that the lease is renewed in the same database, or null. */
    default DataSource findPool() {
        return null;
    }

    /** Returns false if the claim is part of a test's transaction. No retry can see it, so its lease is not renewed. */
    default boolean hasVisibleClaim() {
        return true;
    }

    /** Commits a connection, and throws if the synchronous standby did not confirm the commit. */
    default void commitConnection(Connection connection) throws SQLException {
        connection.clearWarnings();
        connection.commit();
        Guard.requireConfirmed(connection.getWarnings());
    }

    /**
     * Runs the query on a connection that is set up like the one from {@link #begin}, returns its result, and leaves no transaction open. The query
     * asks for the connection's current schema, which may differ for each tenant. The guard calls this method before it claims the key, if
     * {@link Route#needsDurableClaim} is true. It also uses this method to resolve a key that contains a comma.
     * The default returns null, which means that the schema is unknown.
     */
    default String inspect(Inspection query) throws SQLException {
        return null;
    }

    /** Returns where the guard first tries to commit the claim of a route with recovers but without durableClaim. */
    default ClaimPlace chooseClaimPlace() {
        return ClaimPlace.GUARD_POOL;
    }

    /** Reports that the chosen place was unsuitable, so the guard had to claim on its own pool after all. */
    default void noteRefusedClaim() {
    }

    /** A connection on which a claim is committed. */
    enum ClaimPlace {
        /** One from the guard's own pool. */
        GUARD_POOL,
        /** The one from {@link Transaction#begin}. The guard may close the transaction and begin it again. */
        TRANSACTION,
        /** The one from {@link Transaction#inspect}. This takes one more round trip, and no rollback. */
        INSPECTION
    }

    /** A query for {@link #inspect}. */
    interface Inspection {
        String read(Connection connection) throws SQLException;
    }
}
