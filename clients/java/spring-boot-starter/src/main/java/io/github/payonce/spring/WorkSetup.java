package io.github.payonce.spring;

import io.github.payonce.guard.Guard;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.BeanWrapper;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.util.Assert;

/** Chooses the connection pool and creates the Spring transaction for each call of a route or a job. */
final class WorkSetup {
    private final GuardTemplate template;
    private final DataSource dataSource;
    /** Null if the route or job has no transaction. */
    private final PlatformTransactionManager manager;
    private final DefaultTransactionDefinition definition = new DefaultTransactionDefinition();
    private final AtomicBoolean hasSucceeded = new AtomicBoolean();
    private final Set<String> warnings = ConcurrentHashMap.newKeySet();

    WorkSetup(GuardTemplate template, String name, boolean transaction, Isolation isolation) {
        this.template = template;
        dataSource = template.dataSource();
        Assert.state(dataSource != null || !transaction || !template.pools().hasOwnAddress(), "transaction needs a DataSource");
        manager = transaction && dataSource != null ? findManager() : null;
        definition.setName(name);
        definition.setIsolationLevel(isolation.value());
        // Always begin a new transaction. If it joined an outer one, the guard would report a commit that has not happened yet.
        definition.setPropagationBehavior(DefaultTransactionDefinition.PROPAGATION_REQUIRES_NEW);
    }

    boolean hasTransaction() {
        return manager != null;
    }

    /**
     * Returns whether the claim must be made before the transaction begins. That is needed in two cases.
     *
     * <p>In a test that runs in a transaction, the claim must come before the call's savepoint, so that it survives a rollback to that savepoint.
     *
     * <p>With open-in-view, the claim must come before the transaction if the request continues after a failed claim. Otherwise the failed claim
     * would make the guard roll the transaction back. That rollback would detach the JPA entities that the request has already loaded.
     *
     * @param goesOn whether the request continues when the key cannot be claimed: true for a route with waitFor, and for every job
     */
    boolean needsDurableClaim(boolean goesOn) {
        return isInTest() || hasTransaction() && goesOn && SpringTransaction.hasSession();
    }

    /** Returns the guard's pool for the current call. */
    DataSource findPool() {
        return template.pools().find(hasTransaction());
    }

    /** In a transactional test, the claim is made in the test's transaction, so that it rolls back with the rows. */
    Guard newGuard(DataSource pool) {
        return template.newGuard(isInTest() ? NestedTestTransaction.lendConnection(dataSource) : pool);
    }

    /** Creates the transaction for one call, or returns null if it needs none. The pool is null if a test has replaced the guard with a fake. */
    SpringTransaction newTransaction(DataSource pool) {
        if (manager == null) {
            return null;
        }
        if (isInTest()) {
            return new NestedTestTransaction(manager, dataSource);
        }
        return new SpringTransaction(manager, definition, dataSource) {
            @Override
            void check(Connection connection) throws SQLException {
                if (pool != null) {
                    template.tenants().requireSameDatabase(this, connection, pool);
                }
            }

            @Override
            public ClaimPlace chooseClaimPlace() {
                return template.places().choose(pool, definition);
            }

            @Override
            public void noteRefusedClaim() {
                template.places().pause();
            }

            @Override
            void warn(String message) {
                warnOnce(message);
            }

            /**
             * Flushes, and then warns if the handler never used the transaction, or locked a table after the snapshot was taken. These checks cost
             * queries, so they run only for the first successful call.
             */
            @Override
            public void flush() throws SQLException {
                super.flush();
                if (pool == null || hasSucceeded.getAndSet(true)) {
                    return;
                }
                if (!isUsed()) {
                    warnOnce("it succeeded without using its transaction; a retry may repeat every write on another thread or DataSource");
                } else if (hasLockedAfterSnapshot()) {
                    warnOnce("it locked a table, but with JPA its snapshot is older than that lock, so it may have read stale rows; use READ COMMITTED");
                }
            }
        };
    }

    private void warnOnce(String message) {
        if (warnings.add(message)) {
            LogFactory.getLog(Idempotent.class).warn(definition.getName() + ": " + message);
        }
    }

    private boolean isInTest() {
        return hasTransaction() && NestedTestTransaction.isInTest(dataSource);
    }

    private PlatformTransactionManager findManager() {
        PlatformTransactionManager found = template.context().getBean(PlatformTransactionManager.class);
        // The JDBC and JPA transaction managers have no common interface for reading this property.
        BeanWrapper properties = new BeanWrapperImpl(found);
        Assert.state(properties.isReadableProperty("dataSource") && properties.getPropertyValue("dataSource") == dataSource,
            "the primary transaction manager does not manage the primary DataSource");
        return found;
    }
}
