package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import javax.sql.DataSource;

/**
 * Finds a connection for a renewal, although running handlers may hold every connection of their pool. With HikariCP,
 * it borrows an idle connection, or else opens one outside the pool and closes it after the call. A pool that grew
 * instead would keep that connection, and a database at its connection limit would then refuse the application.
 */
final class SpareConnections {
    private static final Class<?> HIKARI = findClass("com.zaxxer.hikari.HikariDataSource");

    private final Guard guard;
    /** A new connection may first have to wait for a silent host, so it gets the time until the next renewal. */
    private final long connectTimeoutMs;
    /** The ways to connect, in the order in which they are tried. A way returns null if it does not apply. */
    private final List<Pools.Opener> ways = new ArrayList<>();

    /**
     * Call this on the request's thread, where a routing DataSource knows its tenant. {@code application} is the pool
     * on which the key was claimed, or null if that was the guard's own.
     */
    SpareConnections(Guard guard, DataSource application, Duration lease) {
        this.guard = guard;
        connectTimeoutMs = Math.max(guard.claimTimeoutMs, lease.toMillis() / Lease.TICKS_PER_LEASE);
        addWays(application);
        if (guard.pool != application) {
            addWays(guard.pool);
        }
        if (guard.pool != null && (HIKARI == null || guard.pool.getClass() != HIKARI)) {
            ways.add(() -> Pools.open(guard.pool::getConnection, connectTimeoutMs));
        }
    }

    /** Commits a statement on the first connection where it succeeds. The statement must be harmless if repeated. */
    Row call(String sql, Object... arguments) throws SQLException {
        SQLException failure = new SQLException("the guard has no pool of its own");
        for (Pools.Opener way : ways) {
            try (Connection db = way.open()) {
                if (db != null) {
                    return guard.commit(db, guard.claimTimeoutMs, sql, arguments);
                }
            } catch (SQLException e) {
                failure = e;
            }
        }
        throw failure;
    }

    private void addWays(DataSource source) {
        try {
            if (HIKARI != null && source != null && source.isWrapperFor(HIKARI)) {
                DataSource pool = (DataSource) source.unwrap(HIKARI);
                ways.add(() -> Pools.open(() -> borrowIdle(pool), guard.claimTimeoutMs));
                ways.add(() -> Pools.open(() -> openOutside(pool), connectTimeoutMs));
            }
        } catch (SQLException | RuntimeException e) {
            Guard.LOG.fine("cannot find the pool behind a DataSource: " + e);
        }
    }

    private static Connection borrowIdle(DataSource pool) throws SQLException {
        Object running = read(pool, "HikariPoolMXBean");
        return running != null && (Integer) read(running, "IdleConnections") > 0 ? pool.getConnection() : null;
    }

    private static Connection openOutside(DataSource pool) throws SQLException {
        Connection db = connect(pool);
        try (Statement statement = db.createStatement()) {
            if (read(pool, "ConnectionInitSql") instanceof String setup) {
                statement.execute(setup);
            }
            return db;
        } catch (SQLException e) {
            db.close();
            throw e;
        }
    }

    private static Connection connect(DataSource pool) throws SQLException {
        String[] account = HikariPools.readAccount(pool);
        String user = account[0];
        String password = account[1];
        Class<?> type = read(pool, "DataSourceClassName") instanceof String name ? findClass(name) : null;
        Object inner = type != null && pool.isWrapperFor(type) ? pool.unwrap(type) : read(pool, "DataSource");
        if (inner instanceof DataSource source) {
            return user == null ? source.getConnection() : source.getConnection(user, password);
        }
        if (!(read(pool, "JdbcUrl") instanceof String url)) {
            return pool.getConnection();
        }
        Properties settings = new Properties();
        ((Properties) read(pool, "DataSourceProperties")).forEach((name, value) -> settings.put(name, "" + value));
        if (user != null) { // As in the pool, an account takes precedence over the driver's properties.
            settings.put("user", user);
            settings.compute("password", (name, given) -> password == null ? given : password);
        }
        settings.computeIfAbsent("password", name -> password);
        return Hosts.connect(url, settings, chosen -> DriverManager.getConnection(url, chosen));
    }

    private static Object read(Object bean, String property) throws SQLException {
        return HikariPools.read(bean, property);
    }

    private static Class<?> findClass(String name) {
        try {
            return Class.forName(name);
        } catch (ClassNotFoundException e) {
            return null;
        }
    }
}
