// Charges an order once, with JDBC. See ../README.md.

import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

public class Example {
    /** Returns the status, headers and body to send. The connection must be in autocommit mode. */
    static Map<String, String> checkout(Connection db, String user, String key, String orderId) throws Exception {
        var start = "CALL guard.start(?, ?, 'POST /charges', ?, ?, p_note => json_build_object('order_id', ?)::text)";
        var claim = fetchRow(db, start, user, key, orderId, UUID.randomUUID(), orderId);
        if (claim.get("ticket") == null) {
            return claim;
        }
        String charge = callProvider(orderId, claim.get("downstream_key"));
        // One statement is one transaction, so the order and the response commit together.
        var finish = "WITH placed AS (INSERT INTO orders VALUES (?, ?::jsonb)) SELECT * FROM guard.finish(?, 201, ?)";
        return fetchRow(db, finish, orderId, charge, claim.get("ticket"), charge);
    }

    static Map<String, String> fetchRow(Connection db, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement(sql)) {
            for (int i = 0; i < values.length; i++) {
                statement.setObject(i + 1, values[i]);
            }
            ResultSet result = statement.executeQuery();
            result.next();
            Map<String, String> row = new HashMap<>();
            for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) {
                row.put(result.getMetaData().getColumnLabel(i), result.getString(i));
            }
            return row;
        }
    }

    // HttpURLConnection would not do here, because it can repeat a POST by itself.
    static String callProvider(String orderId, String key) throws IOException, InterruptedException {
        String query = "?order=" + URLEncoder.encode(orderId, StandardCharsets.UTF_8) + "&key=" + key;
        var request = HttpRequest.newBuilder(URI.create(System.getenv("PROVIDER") + "/charges" + query))
                .timeout(Duration.ofSeconds(Long.parseLong(System.getenv().getOrDefault("TIMEOUT", "30"))))
                .POST(HttpRequest.BodyPublishers.noBody())
                .build();
        var response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 201) {
            throw new IOException("the provider responded " + response.statusCode());
        }
        return response.body().strip();
    }

    public static void main(String[] args) throws Exception {
        try (Connection db = DriverManager.getConnection(System.getenv("JDBC_URL"))) {
            for (int i = 0; i < 2; i++) {
                var response = checkout(db, "user-17", System.getenv("KEY"), System.getenv("ORDER"));
                System.out.println(response.get("status") + " " + response.get("body"));
            }
        }
    }
}
