package io.github.payonce.guard;

import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

/** An attempt whose claim commits on the guard's pool before the handler runs. A null key runs without a claim. */
final class DurableAttempt extends Attempt {
    private static final long CANCEL_TIMEOUT_MS = 60_000;
    /** Ten leases: a hung handler must not keep its key forever. */
    private static final int MAX_EXTENSIONS = 30;
    private static final SecureRandom RANDOM = new SecureRandom();
    private static final ScheduledThreadPoolExecutor TIMERS = new ScheduledThreadPoolExecutor(4, Pools::newDaemon);

    static {
        TIMERS.setRemoveOnCancelPolicy(true);
        // The executor wakes a thread whenever a new task is the next one due. This task is due before the usual extension.
        TIMERS.scheduleWithFixedDelay(() -> { }, 5, 5, TimeUnit.SECONDS);
    }

    private final Lock extending = new ReentrantLock();
    private Future<?> extensions;
    private int extensionsLeft = MAX_EXTENSIONS;
    private String fence;
    private boolean tookOver;
    private Guard.Text schema;

    DurableAttempt(Guard guard, Route route, Transaction transaction, Identity id) {
        super(guard, route, transaction, id);
    }

    @Override
    Row open() {
        Row row = id.key() == null ? Row.withOutcome("claimed") : claimKey();
        if (!row.outcome().equals("claimed")) {
            return row;
        }
        fence = row.text("fence");
        tookOver = row.is("recovered");
        claim = new Claim(this, row.text("downstream_key"), row.is("check_first"));
        if (transaction != null) {
            // The lease is not extended, because above READ COMMITTED that would fail the commit.
            try {
                beginTransaction(() -> guard.query(connection, Contract.SEAL));
            } catch (SQLException e) {
                close(new Ending(503, "{}", new byte[0], Result.NO_EFFECT));
                return guard.reportFailure(e);
            }
        } else if (id.key() != null) {
            long period = route.lease().toNanos() / 3;
            extensions = TIMERS.scheduleWithFixedDelay(this::extendLease, period, period, TimeUnit.NANOSECONDS);
        }
        return row;
    }

    @Override
    void rollBack() {
        if (connection != null) {
            noteUse();
            endTransaction();
        }
    }

    @Override
    boolean hold(Connection own) throws SQLException {
        return guard.check(own, Contract.HOLD_REQUEST, id.scope(), id.key(), fence);
    }

    @Override
    boolean recordEffects() throws SQLException {
        return guard.call(Guard.CLOSE_TIMEOUT_MS, Contract.RECORD_COMMIT, id.scope(), id.key(), fence).is("ok");
    }

    @Override
    Row store(Ending ending) throws SQLException {
        stopExtending();
        if (connection != null && ending.mayCommit() && commitTransaction(() -> storeSuccess(ending))) {
            return Row.withOutcome("completed");
        }
        rollBack();
        if (id.key() == null) {
            return Row.withOutcome(transaction != null && ending.mayCommit() ? "failed" : "released");
        }
        return guard.call(Guard.CLOSE_TIMEOUT_MS, Contract.CLOSE_REQUEST, listArguments(ending, describeRollback()));
    }

    private Row claimKey() {
        try {
            schema = new Guard.Text(findSchema());
        } catch (SQLException e) {
            return guard.reportFailure(Pools.isExhausted(e) ? new Guard.PoolFullException(e) : e);
        }
        byte[] token = new byte[16];
        RANDOM.nextBytes(token);
        AtomicInteger sent = new AtomicInteger();
        Row row;
        int responses;
        try {
            row = guard.call(guard.claimTimeoutMs, sent, Contract.OPEN_REQUEST, id.scope(), id.key(), id.target(), id.hash(), id.previousHash(), token,
                route.recovers(), transaction != null, Guard.toSeconds(route.lease()), Guard.toSeconds(route.ttl()), schema);
            responses = 1;
        } catch (SQLException e) {
            row = guard.reportFailure(e);
            responses = List.of("busy", "unavailable").contains(row.outcome()) ? 0 : 1;
        }
        if (!row.outcome().equals("claimed") && sent.get() > responses) {
            for (int delay : List.of(500, 5000)) { // Twice, because the lost claim may still be running.
                CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS, Pools.WORKERS)
                    .execute(() -> guard.tryCall(CANCEL_TIMEOUT_MS, Contract.CANCEL, id.scope(), id.key(), token));
            }
        }
        return row;
    }

    private Row storeSuccess(Ending ending) throws SQLException {
        if (id.key() == null) {
            guard.query(connection, Contract.UNSEAL);
            return Row.withOutcome("completed");
        }
        return guard.query(connection, Contract.UNSEAL + "; " + Contract.CLOSE_REQUEST, listArguments(ending, "open"));
    }

    private Object[] listArguments(Ending ending, String state) {
        return new Object[] {id.scope(), id.key(), fence, tookOver, id.target(), id.hash(), ending.status(), ending.headers(),
            ending.body(), ending.formatResult(), state, route.recovers(), route.store408(), Guard.toSeconds(route.ttl()), schema};
    }

    private void extendLease() {
        extending.lock();
        try {
            if (extensionsLeft > 0) {
                extensionsLeft--;
                guard.tryCall(guard.claimTimeoutMs, Contract.EXTEND_REQUEST, id.scope(), id.key(), fence, Guard.toSeconds(route.lease()));
            }
        } finally {
            extending.unlock();
        }
    }

    /** Waits for an extension in progress, which would otherwise revive the lease of an abandoned key. */
    private void stopExtending() {
        if (extensions != null) {
            extensions.cancel(false);
            extending.lock();
            extensionsLeft = 0;
            extending.unlock();
        }
    }
}
