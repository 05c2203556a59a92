package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.HikariPoolMXBean;
import io.github.payonce.guard.Transaction.ClaimPlace;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.springframework.transaction.TransactionDefinition;

/** Chooses the connection on which a route or a job with the options transaction and recovers claims its key. */
final class ClaimPlaces {
    private static final long PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final GuardTemplate template;
    private volatile long pausedUntil = System.nanoTime();

    ClaimPlaces(GuardTemplate template) {
        this.template = template;
    }

    ClaimPlace choose(DataSource guardPool, TransactionDefinition definition) {
        if (!hasSameConnections() || !isConnected(guardPool) || System.nanoTime() - pausedUntil < 0
                || definition.getIsolationLevel() > TransactionDefinition.ISOLATION_READ_COMMITTED) {
            return ClaimPlace.GUARD_POOL;
        }
        // A replay rolls the transaction back, which would detach the entities of an open-in-view session.
        return SpringTransaction.hasSession() ? ClaimPlace.INSPECTION : ClaimPlace.TRANSACTION;
    }

    /** A refused claim wastes round trips, and its cause usually lasts. */
    void pause() {
        pausedUntil = System.nanoTime() + PAUSE_NANOS;
    }

    /**
     * Returns whether the guard's pool is a copy of the application's. A wrapper or a subclass may give each connection
     * another role, schema or host.
     */
    private boolean hasSameConnections() {
        return template.dataSource().getClass() == HikariDataSource.class && !template.pools().hasOwnAddress()
            && template.tenants().sign() == null;
    }

    /** The guard's pool renews the lease and records a failure, so no handler may run before it has connected. */
    private static boolean isConnected(DataSource pool) {
        HikariPoolMXBean running = pool instanceof HikariDataSource own ? own.getHikariPoolMXBean() : null;
        return running != null && running.getTotalConnections() > 0;
    }
}
