package io.github.payonce.guard;

import java.time.Duration;
import java.util.List;

/** The options of a guarded route, for adapters. {@link IdempotencyGuard} describes them. */
public record Route(boolean recovers, boolean optional, Duration lease, Duration ttl, int limit, List<String> store,
        Classifier classify, boolean durableClaim) {
    /** Returns a copy of this route that commits its claim on the guard's pool before the transaction begins. */
    public Route withDurableClaim() {
        return new Route(recovers, optional, lease, ttl, limit, store, classify, true);
    }

    /** Returns whether the claim must be committed as a row before the handler's transaction begins. */
    public boolean needsDurableClaim() {
        return recovers || durableClaim;
    }
}
