package io.github.payonce.spring;

import io.github.payonce.guard.Hosts;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Properties;
import java.util.regex.Pattern;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Opens connections to payonce.url. Its errors never quote that URL, which may hold a password. */
final class ConfiguredDataSource extends DriverManagerDataSource {
    /** An account before the host, or not exactly one slash after it. The driver would log such a URL itself. */
    private static final Pattern MALFORMED =
        Pattern.compile("(?s)jdbc:postgresql://(?!(?:[^/?@]*/[^/?]*)?(?:\\?.*)?$)");

    ConfiguredDataSource(PayonceProperties properties) {
        super(properties.url(), properties.username(), properties.password());
    }

    @Override
    protected Connection getConnectionFromDriverManager(String url, Properties settings) throws SQLException {
        if (MALFORMED.matcher(url).lookingAt()) {
            throw describeMalformed();
        }
        try {
            return Hosts.connect(url, settings, chosen -> DriverManager.getConnection(url, chosen));
        } catch (SQLException e) {
            throw !url.isEmpty() && String.valueOf(e.getMessage()).contains(url) ? describeMalformed() : e;
        }
    }

    @Override
    public void setLoginTimeout(int seconds) {
        // Do nothing. DriverManager's timeout is global, and a short one would end the search for a second host.
    }

    private static SQLException describeMalformed() {
        return new SQLException("no JDBC driver accepts payonce.url; write jdbc:postgresql://HOST:PORT/DATABASE, "
            + "and set payonce.username and payonce.password", "0A000");
    }
}
