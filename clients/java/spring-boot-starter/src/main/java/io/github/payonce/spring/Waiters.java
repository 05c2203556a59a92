package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Waiting;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.springframework.core.env.Environment;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;

/** Limits how many duplicates may wait, so that three quarters of the server's threads and of the application's connections stay free. */
final class Waiters {
    private static final Map<String, String> THREAD_SETTINGS = Map.of(
        "org.apache.catalina.startup.Tomcat", "server.tomcat.threads.max", "org.eclipse.jetty.server.Server", "server.jetty.threads.max");
    private static final int DEFAULT_THREADS = 200;

    private final AtomicInteger count = new AtomicInteger();
    private final DataSource application;
    /** The property payonce.max-waiters, which replaces every default, or null. */
    private final Integer configured;
    private final int maxThreads;

    Waiters(Environment environment, DataSource application, Integer configured) {
        Assert.isTrue(configured == null || configured >= 0, "payonce.max-waiters must not be negative");
        this.application = application;
        this.configured = configured;
        maxThreads = THREAD_SETTINGS.entrySet().stream().filter(server -> ClassUtils.isPresent(server.getKey(), null))
            .mapToInt(server -> takeQuarter(environment.getProperty(server.getValue(), Integer.class, DEFAULT_THREADS)))
            .min().orElse(Waiting.MAX_HOLDING_WAITERS);
    }

    Waiting allowRequest(Duration time) {
        return allow(time, maxThreads);
    }

    Waiting allowJob(Duration time) {
        return allow(time, Waiting.MAX_FREE_WAITERS);
    }

    /**
     * Returns the limits for a waiting duplicate. Inside an outer transaction, or with open-in-view, the duplicate holds one of the application's
     * connections while it waits. By default, such duplicates may then occupy only a quarter of the pool.
     */
    private Waiting allow(Duration time, int maxWithoutConnection) {
        int limit = maxWithoutConnection;
        if (!time.isZero() && SpringTransaction.hasSession()) {
            HikariDataSource pool = application == null ? null : ClaimPools.findHikari(application);
            limit = Math.min(limit, pool == null ? Waiting.MAX_HOLDING_WAITERS : takeQuarter(pool.getMaximumPoolSize()));
        }
        return new Waiting(time, count, configured == null ? limit : configured);
    }

    /**
     * Returns a quarter of a pool's size, and at least 1. The exception is a pool of size 1, which gives 0, so that a waiting duplicate cannot block
     * the whole pool.
     */
    private static int takeQuarter(int size) {
        return size <= 1 ? 0 : Math.max(1, size / 4);
    }
}
