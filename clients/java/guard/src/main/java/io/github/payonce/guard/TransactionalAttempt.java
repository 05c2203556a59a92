package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.logging.Level;
import java.util.stream.Stream;

/** An attempt whose claim is a lock in the application's transaction, so that a success needs no other commit or connection. */
final class TransactionalAttempt extends Attempt {
    private static final String ENTER = Contract.ENTER + "; SAVEPOINT payonce_handler; " + Contract.SEAL;
    /** The last parameter's default is the schema of the connection, which is not the tenant's on the guard's pool. */
    private static final String ENTER_IN_SCHEMA = Contract.ENTER.replace("?)", "?, ?)");
    /** Removes the handler's rows and the seal. The key stays locked. */
    private static final String UNDO = "ROLLBACK TO SAVEPOINT payonce_handler; ";
    private static final String STORE_SUCCESS = Contract.UNSEAL + "; " + Contract.STORE;

    private String ticket;
    /** Statements ran before the guard's. They may commit only with a success, so other results go to the guard's pool. */
    private boolean hasEarlierWork;
    /** The transaction that locked the key has ended before the response was known. */
    private boolean unlocked;
    private Connection lent;

    TransactionalAttempt(Guard guard, Route route, Transaction transaction, Identity id) {
        super(guard, route, transaction, id);
    }

    @Override
    Row open() {
        try {
            Row row = beginTransaction(() -> {
                hasEarlierWork = transaction.hasEarlierWork(connection);
                return query(ENTER, listEnterArguments());
            });
            if (row.outcome().equals("claimed")) {
                ticket = row.text("ticket");
                claim = new Claim(this, row.text("downstream_key"), row.is("recovered"));
                transaction.attach(claim);
            } else if (row.is("confirm")) {
                row = confirmReplay();
                return row.outcome().equals("claimed") ? Row.withOutcome("conflict") : row;
            }
            return row;
        } catch (SQLException e) {
            return guard.reportFailure(e);
        } finally {
            if (claim == null) {
                endTransaction();
            }
        }
    }

    @Override
    void rollBack() {
        if (connection != null) {
            noteUse();
            replaceLockWithRow();
            endTransaction();
        }
    }

    @Override
    boolean hold(Connection own) throws SQLException {
        return guard.check(own, Contract.RECORD_CLAIM, listRecordArguments(false));
    }

    @Override
    boolean recordEffects() throws SQLException {
        return guard.call(Guard.CLOSE_TIMEOUT_MS, Contract.RECORD_CLAIM, listRecordArguments(true)).is("ok");
    }

    @Override
    Row store(Ending ending) throws SQLException {
        try {
            if (connection != null && ending.mayCommit() && !claim.lost) {
                if (commitTransaction(() -> storeSuccess(ending))) {
                    return Row.withOutcome("completed");
                }
                noteUse();
            } else if (hasEarlierWork) {
                rollBack();
            } else {
                return storeFailure(ending);
            }
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.warning("could not record a response on the application's connection; trying the guard's pool: " + e);
        } finally {
            endTransaction();
        }
        return guard.call(Guard.CLOSE_TIMEOUT_MS, Contract.STORE, listStoreArguments(ending, describeRollback()));
    }

    @Override
    Connection lendConnection() {
        if (connection == null) {
            return null;
        }
        if (lent == null) {
            lent = HandlerConnection.wrap(connection, this);
        }
        return lent;
    }

    /**
     * Undoes the handler's rows and commits the claim, which then keeps duplicates out until the response is known.
     * The application's error handling is free to use transactions of its own in the meantime.
     */
    void replaceLockWithRow() {
        if (unlocked || connection == null) {
            return;
        }
        unlocked = true;
        try {
            // An attempt that has outlived its lease must not take the key from a retry that is running.
            if (query(UNDO + Contract.ENTER, listEnterArguments()).outcome().equals("claimed")) {
                commitWithoutHandler("", Contract.RECORD_CLAIM, listRecordArguments(false));
            }
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.log(Level.WARNING, "could not keep a key claimed across a rollback; durableClaim does not depend on the transaction", e);
        }
    }

    /** Refuses the handler's commit, as the seal would. After a rollback there is no seal, so the commit is recorded. */
    void prepareOwnCommit(Connection db) throws SQLException {
        if (!unlocked) {
            replaceLockWithRow();
            db.rollback();
            throw new SQLException("only payonce may commit this transaction", "2D000");
        }
        claim.requireHeld(guard.check(db, Contract.RECORD_CLAIM, listRecordArguments(true)));
    }

    private Row confirmReplay() throws SQLException {
        if (!hasEarlierWork) {
            return commitWithoutHandler(UNDO, Contract.ENTER, listEnterArguments());
        }
        return commitWithoutHandler(UNDO, ENTER_IN_SCHEMA, Stream.concat(Arrays.stream(listEnterArguments()), Stream.of(readSchema(connection))).toArray());
    }

    private Row storeSuccess(Ending ending) throws SQLException {
        return transaction.allowsCommitStatement()
            ? guard.query(connection, STORE_SUCCESS + "; COMMIT", listStoreArguments(ending, "committing"))
            : guard.query(connection, STORE_SUCCESS, listStoreArguments(ending, "open"));
    }

    private Row storeFailure(Ending ending) throws SQLException {
        if (!unlocked) {
            noteUse();
            return commitWithoutHandler(UNDO, Contract.STORE, listStoreArguments(ending, describeRollback()));
        }
        rollBack();
        return beginTransaction(() -> {
            hasEarlierWork = transaction.hasEarlierWork(connection);
            return commitWithoutHandler("", Contract.STORE, listStoreArguments(ending, describeRollback()));
        });
    }

    /** Commits one of the guard's statements and nothing of the application's. undo is empty if there is nothing to undo. */
    private Row commitWithoutHandler(String undo, String sql, Object... arguments) throws SQLException {
        if (hasEarlierWork) {
            return guard.call(Guard.CLOSE_TIMEOUT_MS, sql, arguments);
        }
        return Guard.runWithTimeout(connection, Guard.CLOSE_TIMEOUT_MS, () -> {
            Row row = guard.query(connection, undo + sql, arguments);
            transaction.commitConnection(connection);
            return row;
        });
    }

    private Row query(String sql, Object... arguments) throws SQLException {
        return Guard.runWithTimeout(connection, Guard.CLOSE_TIMEOUT_MS, () -> guard.query(connection, sql, arguments));
    }

    private Object[] listEnterArguments() {
        return new Object[] {id.scope(), id.key(), id.target(), id.hash(), id.previousHash(), Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl())};
    }

    private Object[] listRecordArguments(boolean hasEffects) {
        return new Object[] {id.scope(), id.key(), ticket, id.target(), id.hash(), hasEffects, id.previousHash(),
            Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl())};
    }

    private Object[] listStoreArguments(Ending ending, String state) {
        return new Object[] {id.scope(), id.key(), ticket, id.target(), id.hash(), ending.status(), ending.headers(), ending.body(),
            ending.formatResult(), state, route.store408(), id.previousHash(), Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl())};
    }
}
