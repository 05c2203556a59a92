package io.github.payonce.spring;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings under {@code payonce}.
 *
 * @param schema where the guard's SQL is installed
 * @param poolSize the connections of the guard's own pool
 * @param url the JDBC URL of the application's database; needed only if the application's pool is not HikariCP
 * @param username the account for that URL
 * @param password the password for that URL
 */
@ConfigurationProperties("payonce")
public record PayonceProperties(@DefaultValue("guard") String schema, @DefaultValue("10") int poolSize,
        String url, String username, String password) {
    @Override
    public String toString() {
        return "PayonceProperties[schema=" + schema + ", poolSize=" + poolSize + "]"; // The URL may hold a password too.
    }
}
