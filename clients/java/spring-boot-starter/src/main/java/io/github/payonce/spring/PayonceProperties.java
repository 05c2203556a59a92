package io.github.payonce.spring;

import io.github.payonce.guard.Guard;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.convert.DurationUnit;
import org.springframework.util.Assert;

/**
 * The settings under {@code payonce}.
 *
 * @param schema where the guard's SQL is installed
 * @param poolSize the maximum number of connections in the guard's own pool
 * @param url the JDBC URL of the application's database; needed only if the application's pool is not HikariCP
 * @param username the account for that URL
 * @param password the password for that URL
 * @param claimTimeout the timeout for connecting and claiming a key; raise it for a database that is suspended when idle
 * @param maxWaiters how many duplicates may wait at the same time; the default leaves three quarters of server threads and connections free
 * @param htmlRefusals whether a browser's page navigation gets the guard's own errors as an HTML page instead of JSON
 */
@ConfigurationProperties("payonce")
public record PayonceProperties(@DefaultValue("guard") String schema, @DefaultValue("10") int poolSize,
        String url, String username, String password, @DurationUnit(ChronoUnit.SECONDS) Duration claimTimeout, Integer maxWaiters,
        @DefaultValue("true") boolean htmlRefusals) {
    /**
     * Applies the default claim timeout and checks its range. The minimum is 500 ms, because half of the timeout becomes HikariCP's validation
     * timeout, which must be at least 250 ms.
     */
    public PayonceProperties {
        claimTimeout = claimTimeout == null ? Guard.CLAIM_TIMEOUT : claimTimeout;
        Assert.isTrue(claimTimeout.toMillis() >= 500 && claimTimeout.toHours() < 24, "payonce.claim-timeout must be between 500ms and a day");
    }

    @Override
    public String toString() {
        return "PayonceProperties[schema=" + schema + ", poolSize=" + poolSize + "]"; // The URL may hold a password too.
    }
}
