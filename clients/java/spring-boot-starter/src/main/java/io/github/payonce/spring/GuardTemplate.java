package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Guard;
import java.time.Duration;
import javax.sql.DataSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The guard's calls for the current Spring transaction, whether JdbcTemplate, MyBatis or JPA works in it. */
public class GuardTemplate implements DisposableBean {
    private static final Duration DEFAULT_TTL = Duration.ofDays(30);
    private static final long CONNECTION_TIMEOUT_MS = 2000;

    private final DataSource dataSource;
    private final PayonceProperties properties;
    private final JdbcTemplate jdbc;
    /** Not a bean, because a second DataSource bean turns off Spring Boot's own. It starts at its first use. */
    private final HikariDataSource claims = new HikariDataSource();
    private final Guard guard;

    GuardTemplate(DataSource dataSource, PayonceProperties properties) {
        this.dataSource = dataSource;
        this.properties = properties;
        jdbc = new JdbcTemplate(dataSource);
        guard = new Guard(claims, properties.schema());
    }

    /** Returns true the first time a key is seen within 30 days. Do the work in the same transaction. */
    public boolean once(String scope, String key) {
        return once(scope, key, DEFAULT_TTL);
    }

    /** Returns true the first time a key is seen within ttl. Do the work in the same transaction. */
    public boolean once(String scope, String key, Duration ttl) {
        return runInTransaction(connection -> guard.once(connection, scope, key, ttl));
    }

    /** Fences the current transaction: throws if another attempt has the key, or blocks takeovers until it ends. */
    public void hold(Claim claim) {
        runInTransaction(connection -> {
            claim.hold(connection);
            return true;
        });
    }

    @Override
    public void destroy() {
        claims.close();
    }

    Guard guard() {
        return guard;
    }

    DataSource dataSource() {
        return dataSource;
    }

    /** Durable claims need their own pool: with open-in-view, a request may already hold one of the application's connections. */
    void configureClaimPool() {
        if (properties.url() != null) {
            claims.setJdbcUrl(properties.url());
            claims.setUsername(properties.username());
            claims.setPassword(properties.password());
        } else {
            UnpooledDataSource source = new UnpooledDataSource(dataSource);
            source.findPool().copyStateTo(claims);
            claims.setDataSource(source);
            claims.setDataSourceClassName(null);
            claims.setUsername(null); // Otherwise HikariCP would pass the copied account to the source.
            claims.setMetricsTrackerFactory(null);
        }
        claims.setPoolName("payonce");
        claims.setMaximumPoolSize(properties.poolSize());
        claims.setMinimumIdle(1);
        claims.setConnectionTimeout(CONNECTION_TIMEOUT_MS);
        claims.setValidationTimeout(CONNECTION_TIMEOUT_MS / 2);
        claims.setInitializationFailTimeout(-1);
        claims.setAutoCommit(true);
    }

    private boolean runInTransaction(ConnectionCallback<Boolean> call) {
        if (!TransactionSynchronizationManager.isActualTransactionActive() || !TransactionSynchronizationManager.hasResource(dataSource)) {
            throw new IllegalTransactionStateException("this call needs a transaction: call it from a @Transactional method");
        }
        return Boolean.TRUE.equals(jdbc.execute(call));
    }
}
