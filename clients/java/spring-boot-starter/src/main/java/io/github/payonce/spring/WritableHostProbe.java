package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.commons.logging.LogFactory;

/**
 * Moves the guard's own pools away from a database that has become read-only. A pool's connections are replaced only
 * once a new one takes writes. Until then they still serve replays.
 */
final class WritableHostProbe {
    private static final long PAUSE_MS = 500;
    private static final int TIMEOUT_MS = 10_000;

    /** The pools for which a probe is running, or has just ended. */
    private final Set<HikariDataSource> probed = ConcurrentHashMap.newKeySet();

    /** Probes in the background, on a connection beside the pool, which may be full. */
    void start(HikariDataSource pool) {
        if (probed.add(pool)) {
            Thread.ofPlatform().name("payonce-probe").daemon().start(() -> probe(pool));
        }
    }

    private void probe(HikariDataSource pool) {
        try (Connection db = pool.getDataSource().getConnection(); Statement statement = db.createStatement()) {
            db.setNetworkTimeout(Runnable::run, TIMEOUT_MS);
            ResultSet row = statement.executeQuery("SHOW transaction_read_only");
            if (row.next() && row.getString(1).equals("off") && !pool.isClosed()) {
                pool.getHikariPoolMXBean().softEvictConnections();
            }
        } catch (SQLException | RuntimeException e) {
            LogFactory.getLog(Idempotent.class).warn("the database is read-only, and a new connection failed: " + e);
        } finally {
            CompletableFuture.delayedExecutor(PAUSE_MS, TimeUnit.MILLISECONDS, Runnable::run)
                .execute(() -> probed.remove(pool));
        }
    }
}
