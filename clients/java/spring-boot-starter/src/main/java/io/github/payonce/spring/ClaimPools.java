package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.GuardSql;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.boot.jdbc.DataSourceUnwrapper;
import org.springframework.jdbc.datasource.AbstractDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.util.Assert;

/**
 * The guard's own connection pools, for claims outside the route's transaction. A request may already hold one of the application's connections, for
 * example through Spring's open-in-view. If it waited for a second one from the same pool, it could deadlock.
 *
 * <p>The pools are not beans, because a second DataSource bean turns off Spring Boot's auto-configured one. Each pool starts at its first use.
 */
final class ClaimPools {
    static final String NO_DATA_SOURCE = "the application has no DataSource; in a test, use @WithStandInClaim";

    private final DataSource application;
    private final PayonceProperties properties;
    private final AbstractRoutingDataSource routing;
    /** Maps each of the application's pools to the guard's copy of it. A routing DataSource has several pools. */
    private final Map<DataSource, HikariDataSource> copies = new ConcurrentHashMap<>();
    private final HikariDataSource configured;
    private final WritableHostProbe probe = new WritableHostProbe();
    /**
     * A DataSource that always fails. The guard uses it in place of a pool if the application has no DataSource, or one that is not PostgreSQL. The
     * guard then never connects to that database.
     */
    private DataSource refusal;
    private volatile boolean closed;

    ClaimPools(DataSource application, PayonceProperties properties) {
        this.application = application;
        this.properties = properties;
        routing = application == null ? null : DataSourceUnwrapper.unwrap(application, AbstractRoutingDataSource.class);
        refusal = application == null ? new RefusingDataSource(new SQLException(NO_DATA_SOURCE, "0A000")) : null;
        configured = properties.url() == null ? null : openConfigured();
    }

    /** Logs setup problems that would make requests fail, such as missing SQL. Throws if the guard cannot create its own pool. */
    void checkAtStartup(boolean hasTransactions) {
        if (configured != null) {
            GuardSql.checkAtStartup(new ConfiguredDataSource(properties), properties.schema());
            if (!hasTransactions) {
                return;
            }
        }
        if (routing != null) {
            Assert.state(configured != null || routing.getResolvedDataSources().values().stream().allMatch(target -> findHikari(target) != null),
                "a target of the routing DataSource is not HikariCP; if all targets are one database, set payonce.url, payonce.username and payonce.password");
            if (routing.getResolvedDefaultDataSource() != null) {
                GuardSql.checkAtStartup(routing.getResolvedDefaultDataSource(), properties.schema());
            }
        } else {
            GuardSql.checkAtStartup(application == null ? refusal : application, properties.schema())
                .ifPresent(error -> refusal = new RefusingDataSource(error));
            find(hasTransactions);
        }
    }

    /** Installs or upgrades the SQL in every database that holds keys. */
    void install(String role) throws SQLException {
        for (DataSource database : listDatabases()) {
            GuardSql.installIfOutdated(database, properties.schema(), role);
        }
    }

    /** Returns a DataSource for every database that holds keys. None of them starts one of the guard's pools. */
    Collection<DataSource> listDatabases() {
        return configured != null ? List.of(new ConfiguredDataSource(properties))
            : routing != null ? routing.getResolvedDataSources().values() : Stream.ofNullable(application).toList();
    }

    boolean hasOwnAddress() {
        return configured != null;
    }

    boolean isRouting() {
        return routing != null;
    }

    /** Returns the pool for the current request. A route with a transaction keeps its keys in that transaction's database. */
    DataSource find(boolean transactional) {
        if (refusal != null && (transactional || configured == null)) {
            return refusal;
        }
        if (routing == null) {
            return configured == null ? findCopy(application) : configured;
        }
        HikariDataSource target = transactional || configured == null ? findHikari(routing) : null;
        Assert.state(target != null || configured != null, "the routing DataSource has no HikariCP pool for this request");
        return target == null ? configured : findCopy(target);
    }

    /** Call this when a pool's connection has refused a write. It leaves the application's pools alone. */
    void noteReadOnly(DataSource pool) {
        if (pool instanceof HikariDataSource own && (own == configured || copies.containsValue(own))) {
            probe.start(own);
        }
    }

    /** Closes the idle connections, and keeps none open from now on. */
    void closeIdleConnections() {
        copies.values().forEach(ClaimPools::closeIdleConnections);
        if (configured != null) {
            closeIdleConnections(configured);
        }
    }

    void close() {
        closed = true;
        copies.values().forEach(HikariDataSource::close);
        if (configured != null) {
            configured.close();
        }
    }

    private DataSource findCopy(DataSource source) {
        HikariDataSource copy = copies.get(source);
        if (copy == null) {
            // Close the copies of pools that the application has closed, such as that of a former tenant.
            copies.forEach((original, stale) -> {
                if (original instanceof HikariDataSource pool && pool.isClosed() && copies.remove(original, stale)) {
                    stale.close();
                }
            });
            copy = copies.computeIfAbsent(source, this::openCopy);
            if (closed) {
                copy.close();
            }
        }
        return copy;
    }

    private HikariDataSource openConfigured() {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(properties.url()); // Only Tenants reads it.
        pool.setDataSource(new ConfiguredDataSource(properties));
        return configure(pool);
    }

    private HikariDataSource openCopy(DataSource original) {
        HikariDataSource pool = new HikariDataSource();
        UnpooledDataSource source = new UnpooledDataSource(original);
        source.findPool().copyStateTo(pool);
        pool.setDataSource(source);
        pool.setDataSourceClassName(null);
        pool.setUsername(null); // Otherwise HikariCP would pass the copied account to the source.
        pool.setMetricsTrackerFactory(null);
        return configure(pool);
    }

    private HikariDataSource configure(HikariDataSource pool) {
        long timeoutMs = properties.claimTimeout().toMillis();
        pool.setPoolName(copies.isEmpty() && configured == null ? "payonce" : "payonce-" + Integer.toHexString(System.identityHashCode(pool)));
        pool.setMaximumPoolSize(properties.poolSize());
        pool.setMinimumIdle(1);
        pool.setConnectionTimeout(timeoutMs);
        pool.setValidationTimeout(timeoutMs / 2);
        pool.setInitializationFailTimeout(-1);
        pool.setAutoCommit(true);
        return pool;
    }

    private static void closeIdleConnections(HikariDataSource pool) {
        pool.setMinimumIdle(0);
        if (pool.isRunning()) {
            pool.getHikariPoolMXBean().softEvictConnections();
        }
    }

    /** Returns the HikariCP pool behind a DataSource, or null. For a routing DataSource, that is the pool of its current target. */
    static HikariDataSource findHikari(DataSource source) {
        try {
            return source.isWrapperFor(HikariDataSource.class) ? source.unwrap(HikariDataSource.class) : null;
        } catch (SQLException e) {
            return null;
        }
    }

    private static final class RefusingDataSource extends AbstractDataSource {
        private final SQLException reason;

        RefusingDataSource(SQLException reason) {
            this.reason = reason;
        }

        @Override
        public Connection getConnection() throws SQLException {
            throw reason;
        }

        @Override
        public Connection getConnection(String username, String password) throws SQLException {
            throw reason;
        }
    }
}
