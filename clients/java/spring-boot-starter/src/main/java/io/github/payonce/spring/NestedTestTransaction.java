package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * For a test that runs in a transaction. Each request runs in a savepoint of that transaction, so it sees the test's rows and rolls back with them.
 * The savepoint is set directly, because JPA does not support NESTED propagation.
 */
final class NestedTestTransaction extends SpringTransaction {
    private static final String TEST_TRANSACTION = "org.springframework.test.context.transaction.TestTransaction";
    private static final Method IS_ACTIVE = ClassUtils.isPresent(TEST_TRANSACTION, null)
        ? ClassUtils.getMethod(ClassUtils.resolveClassName(TEST_TRANSACTION, null), "isActive") : null;

    private Connection connection;
    private Savepoint savepoint;
    private boolean committed;
    /** True if an earlier request of the test marked the transaction as rollback-only, which JPA cannot undo. */
    private boolean wasRollbackOnly;

    NestedTestTransaction(PlatformTransactionManager manager, DataSource dataSource) {
        super(manager, TransactionDefinition.withDefaults(), dataSource);
    }

    /**
     * Returns whether Spring's test framework has begun a transaction on this thread. That is the only kind of outer transaction that the guard
     * joins.
     */
    static boolean isInTest(DataSource dataSource) {
        return IS_ACTIVE != null && dataSource != null && TransactionSynchronizationManager.isActualTransactionActive()
            && TransactionSynchronizationManager.hasResource(dataSource) && Boolean.TRUE.equals(ReflectionUtils.invokeMethod(IS_ACTIVE, null));
    }

    /**
     * Wraps the test's connection in a DataSource for the guard. The wrapper ignores setAutoCommit and close, which would end the test's transaction.
     */
    static DataSource lendConnection(DataSource dataSource) {
        ProxyFactory lent = new ProxyFactory(Connection.class, (MethodInterceptor) call ->
            call.getMethod().getName().equals("setAutoCommit") ? null : call.proceed());
        lent.setTarget(DataSourceUtils.getConnection(dataSource));
        return new SingleConnectionDataSource((Connection) lent.getProxy(), true);
    }

    @Override
    public Connection begin(Claim claim) throws SQLException {
        connection = super.begin(claim);
        wasRollbackOnly = super.isRollbackOnly();
        flush(); // The test's pending rows must survive a rollback to the savepoint.
        savepoint = connection.setSavepoint();
        return connection;
    }

    @Override
    public boolean hasVisibleClaim() {
        return false;
    }

    @Override
    boolean isRollbackOnly() {
        return !wasRollbackOnly && super.isRollbackOnly();
    }

    @Override
    public void commit() throws SQLException {
        connection.releaseSavepoint(savepoint);
        savepoint = null;
        committed = true;
    }

    @Override
    void rollBack() throws SQLException {
        if (savepoint != null) {
            connection.rollback(savepoint);
            savepoint = null; // HSQLDB cannot release a savepoint after a rollback to it.
        }
        if (!committed) {
            for (Object holder : TransactionSynchronizationManager.getResourceMap().values()) {
                clearSession(holder, "getEntityManager", "clear");
                clearSession(holder, "getSqlSession", "clearCache");
            }
        }
    }

    /** Clears the cache of a JPA or MyBatis session. It uses reflection so that neither library is a dependency. */
    private static void clearSession(Object holder, String getterName, String clearName) {
        Method getter = ReflectionUtils.findMethod(holder.getClass(), getterName);
        if (getter != null) {
            ReflectionUtils.invokeMethod(ClassUtils.getMethod(getter.getReturnType(), clearName), ReflectionUtils.invokeMethod(getter, holder));
        }
    }
}
