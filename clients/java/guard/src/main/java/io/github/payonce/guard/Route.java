package io.github.payonce.guard;

import java.time.Duration;
import java.util.List;

/** The options of a guarded route, for adapters. {@link IdempotencyGuard} describes them. */
public record Route(boolean recovers, boolean optional, Duration lease, Duration ttl, int limit, List<String> store,
        Classifier classify, boolean store408) {
}
