package io.github.payonce.guard;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.sql.DataSource;

/** Takes connections from a DataSource with a deadline, which JDBC does not offer. */
final class Pools {
    static final ExecutorService WORKERS = Executors.newCachedThreadPool(Pools::newDaemon);
    /** HikariCP's getter for its timeout, or null for any other pool. */
    private static final ClassValue<Method> GET_TIMEOUT = new ClassValue<>() {
        @Override
        protected Method computeValue(Class<?> type) {
            try {
                return type.getName().equals("com.zaxxer.hikari.HikariDataSource") ? type.getMethod("getConnectionTimeout") : null;
            } catch (NoSuchMethodException e) {
                return null;
            }
        }
    };

    interface Opener {
        Connection open() throws SQLException;
    }

    private Pools() {
    }

    static Connection borrow(DataSource pool, long timeoutMs) throws SQLException {
        return endsWithin(pool, timeoutMs) ? pool.getConnection() : open(pool::getConnection, timeoutMs);
    }

    static Connection open(Opener opener, long timeoutMs) throws SQLException {
        CompletableFuture<Connection> result = new CompletableFuture<>();
        Future<?> worker = WORKERS.submit(() -> {
            try {
                Connection db = opener.open();
                if (!result.complete(db) && db != null) {
                    db.close();
                }
            } catch (SQLException | RuntimeException e) {
                result.completeExceptionally(e);
            }
        });
        try {
            result.get(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof SQLException cause ? cause : new SQLException(e.getCause().toString(), "XX000", e);
        } catch (InterruptedException | TimeoutException e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            // A connection may arrive just after the timeout, and cancel then returns false. Return that connection to the caller, or it would leak.
            if (result.cancel(false) || result.isCompletedExceptionally()) {
                worker.cancel(true);
                throw new SQLException("got no database connection in time", e);
            }
        }
        return result.join();
    }

    /** Returns whether the error comes from the pool itself, which means that it is full. Errors of the driver or the server have an SQLSTATE. */
    static boolean isExhausted(Throwable error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof SQLException sql && sql.getSQLState() != null) {
                return false;
            }
        }
        return true;
    }

    static Thread newDaemon(Runnable task) {
        return Thread.ofPlatform().name("idempotency-guard").daemon().unstarted(task);
    }

    /**
     * Returns whether the pool is a HikariCP pool whose own timeout is at most timeoutMs. HikariCP enforces that timeout even while it connects, so
     * the guard needs no second thread to enforce it.
     */
    private static boolean endsWithin(DataSource pool, long timeoutMs) {
        Method getTimeout = GET_TIMEOUT.get(pool.getClass());
        try {
            return getTimeout != null && (Long) getTimeout.invoke(pool) <= timeoutMs;
        } catch (ReflectiveOperationException e) {
            return false;
        }
    }
}
