package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Guard;
import io.github.payonce.guard.GuardSql;
import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.Job;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.Reconciler;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.Assert;
import org.springframework.util.function.SingletonSupplier;

/** Runs jobs once per key, and calls the guard inside the current Spring transaction. It works with JdbcTemplate, MyBatis and JPA. */
public class GuardTemplate implements DisposableBean {
    /** Null if the application has no DataSource. Only the fake guard of {@link GuardTesting#startStandIn} works then. */
    private final DataSource dataSource;
    private final PayonceProperties properties;
    private final ClaimPools pools;
    private final ApplicationContext context;
    private final Waiters waiters;
    private final ClaimPlaces places = new ClaimPlaces(this);
    /** These two are suppliers, because they look up beans that may not exist yet when the template is created. */
    private final Supplier<Tenants> tenants;
    private final Supplier<Jobs> jobs;

    GuardTemplate(ApplicationContext context, DataSource dataSource, PayonceProperties properties) {
        this.context = context;
        this.dataSource = dataSource;
        this.properties = properties;
        pools = new ClaimPools(dataSource, properties);
        waiters = new Waiters(context.getEnvironment(), dataSource, properties.maxWaiters());
        tenants = SingletonSupplier.of(() -> new Tenants(context, pools));
        jobs = SingletonSupplier.of(() -> new SpringJobs(this));
    }

    /** Runs a job with the default options. */
    public <T, E extends Exception> RunResult<T> run(Object scope, String key, Object arguments, Class<T> type, Job<T, E> job) throws E {
        return run(scope, key, arguments, type, RunOptions.defaults(), job);
    }

    /**
     * Runs a job once per key, or returns its stored result, as {@link Jobs#run(Object, String, Object, Class, RunOptions, Job)} describes.
     *
     * <p>With the option {@code transaction}, the job runs in a new Spring transaction that commits with its result. If the caller already has a
     * transaction open, Spring suspends that one until the job ends. Without the option, this method throws if the caller has a transaction open.
     */
    public <T, E extends Exception> RunResult<T> run(Object scope, String key, Object arguments, Class<T> type, RunOptions options, Job<T, E> job)
            throws E {
        return jobs.get().run(scope, key, arguments, type, options, job);
    }

    /** Returns a new reconciler. It settles each key in a new Spring transaction, which every data layer joins. */
    public Reconciler reconciler() {
        WorkSetup setup = new WorkSetup(this, "GuardTemplate.reconciler", true, Isolation.DEFAULT);
        Reconciler reconciler = Reconciler.withTransactions(() -> setup.newTransaction(null));
        reconciler.schema = schema();
        reconciler.json = jobs.get().json;
        return reconciler;
    }

    /**
     * Returns true the first time a key is seen within three years. The key commits or rolls back with the current transaction, so it protects only that
     * transaction's writes. For other work, such as a call to a provider, use {@link #run}.
     */
    public boolean once(String scope, String key) {
        return once(scope, key, Guard.EVENT_TTL);
    }

    /** Returns true the first time a key is seen within ttl. It covers only writes in the current transaction. */
    public boolean once(String scope, String key, Duration ttl) {
        return runInTransaction(connection -> newGuard(dataSource).once(connection, scope, key, ttl));
    }

    /**
     * Protects the current transaction against a takeover: throws if another attempt has the key, and otherwise blocks takeovers until the
     * transaction ends.
     */
    public void hold(Claim claim) {
        runInTransaction(connection -> {
            claim.hold(connection);
            return true;
        });
    }

    /**
     * Throws if the database is not PostgreSQL, or if the guard's SQL is missing or too old. The starter makes the same check at startup, but only
     * logs the error.
     */
    public void checkVersion() {
        try {
            GuardSql.checkVersion(dataSource == null || pools.hasOwnAddress() || pools.isRouting() ? pools.find(false) : dataSource, schema());
        } catch (SQLException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
    }

    /**
     * Deletes expired keys in every database that holds keys, and returns their number. Schedule it at least daily. If
     * one database fails, the others are still purged before this method throws.
     */
    public long purge() {
        long total = 0;
        SQLException failure = null;
        for (DataSource database : pools.listDatabases()) {
            try {
                total += GuardSql.purge(database, schema());
            } catch (SQLException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw new IllegalStateException("could not purge expired keys: " + failure.getMessage(), failure);
        }
        return total;
    }

    @Override
    public void destroy() {
        pools.close();
    }

    /**
     * Deletes all keys for a test. It refuses if the test has replaced the DataSource but payonce.url still points to the real database, because it
     * would then delete real keys.
     */
    void resetKeys() throws SQLException {
        DataSource keys = pools.find(false);
        if (pools.hasOwnAddress() && dataSource != null) {
            try (Connection own = keys.getConnection()) {
                Assert.state(Tenants.identify(own).equals(new JdbcTemplate(dataSource).execute(Tenants::identify)),
                    "payonce.url is not the database of the test's DataSource, so its keys were not deleted; set payonce.url for the test");
            }
        }
        GuardTesting.resetKeys(keys, schema());
    }

    Guard newGuard(DataSource pool) {
        return new Guard(pool, schema(), properties.claimTimeout(), () -> pools.noteReadOnly(pool));
    }

    DataSource dataSource() {
        return dataSource;
    }

    ApplicationContext context() {
        return context;
    }

    Tenants tenants() {
        return tenants.get();
    }

    Waiters waiters() {
        return waiters;
    }

    ClaimPlaces places() {
        return places;
    }

    ClaimPools pools() {
        return pools;
    }

    boolean allowsHtmlRefusals() {
        return properties.htmlRefusals();
    }

    String schema() {
        return properties.schema();
    }

    private boolean runInTransaction(ConnectionCallback<Boolean> call) {
        if (GuardTesting.isStandInActive()) {
            return true;
        }
        Assert.state(dataSource != null, ClaimPools.NO_DATA_SOURCE);
        if (!TransactionSynchronizationManager.isActualTransactionActive() || !TransactionSynchronizationManager.hasResource(dataSource)) {
            throw new IllegalTransactionStateException("this call needs a transaction: call it from a @Transactional method");
        }
        return Boolean.TRUE.equals(new JdbcTemplate(dataSource).execute(call));
    }
}
