package io.github.payonce.guard;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Properties;
import java.util.regex.Pattern;

/** For adapters: opens the guard's own connections, so that they soon get past a host that does not respond. */
public final class Hosts {
    private static final Pattern SEVERAL = Pattern.compile("jdbc:postgresql://[^/?]*,");
    private static final String TIMEOUT = "connectTimeout";
    /** In seconds. The driver's default of 10 outlasts a claim's timeout, and may outlast a lease. */
    private static final String SHORT_TIMEOUT = "1";

    /** Opens a connection with the given properties of the driver. */
    public interface Connector {
        Connection connect(Properties settings) throws SQLException;
    }

    private Hosts() {
    }

    /**
     * If the URL names several hosts and the application has set no timeout, first gives each host a short time to
     * accept the connection. If none does, or in any other case, connects with the settings as they are.
     */
    public static Connection connect(String url, Properties settings, Connector connector) throws SQLException {
        if (SEVERAL.matcher(url).lookingAt() && !url.contains(TIMEOUT + "=") && !settings.containsKey(TIMEOUT)) {
            Properties hurried = (Properties) settings.clone();
            hurried.setProperty(TIMEOUT, SHORT_TIMEOUT);
            try {
                return connector.connect(hurried);
            } catch (SQLException e) {
                if (!"08001".equals(e.getSQLState())) {
                    throw e;
                }
            }
        }
        return connector.connect(settings);
    }
}
