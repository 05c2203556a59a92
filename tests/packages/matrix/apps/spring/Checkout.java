package shop;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.github.payonce.guard.Claim;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.Idempotent;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** The recommended checkout. */
@RestController
public class Checkout {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String NOTE = "{order_id: #cart.order}";

    private final JdbcTemplate jdbc;
    private final GuardTemplate guard;

    public record Cart(@JsonProperty("order_id") String order) { }

    Checkout(JdbcTemplate jdbc, GuardTemplate guard) {
        this.jdbc = jdbc;
        this.guard = guard;
    }

    @PostMapping("/checkout/routes/transaction")
    @Idempotent(
        note = NOTE,
        scope = "'shop'", lease = "4s", transaction = true)
    public ResponseEntity<Object> buy(@RequestBody Cart cart, Claim claim) throws IOException {
        String result = sell(cart, claim);
        return ResponseEntity.status(chooseStatus(result)).body(Map.of("order_id", cart.order(), "result", result));
    }

    @PostMapping("/checkout/routes/transaction-recovers")
    @Idempotent(
        note = NOTE,
        scope = "'shop'", lease = "4s", transaction = true, recovers = true)
    public ResponseEntity<Object> buyOrRecover(@RequestBody Cart cart, Claim claim) throws IOException {
        return buy(cart, claim);
    }

    public String sell(Cart cart, Claim claim) throws IOException {
        if (!jdbc.queryForObject("SELECT is_for_sale(?)", Boolean.class, cart.order())) {
            return "sold_out";
        }
        String key = claim.reference("charge");
        JsonNode charge = claim.recovered ? findCharges(cart.order(), key).get(0) : null;
        if (charge == null) {
            charge = JSON.readTree(Shop.callProvider("POST", formatPath(cart.order(), key), 201).getInputStream());
        }
        guard.hold(claim);
        return recordCharge(charge, false);
    }

    public String recordCharge(JsonNode charge, boolean hasResponse) {
        return jdbc.queryForObject("SELECT record_charge(?, ?, ?, ?)", String.class,
            charge.get("id").asText(), charge.get("order_id").asText(), charge.get("status").asText(), hasResponse);
    }

    static JsonNode findCharges(String order, String key) throws IOException {
        HttpURLConnection call = Shop.callProvider("GET", formatPath(order, key), 200, 404);
        return JSON.readTree(call.getResponseCode() == 200 ? call.getInputStream() : call.getErrorStream())
            .get("charges");
    }

    static int chooseStatus(String result) {
        return Map.of("ordered", 201, "pending", 202).getOrDefault(result, 402);
    }

    private static String formatPath(String order, String key) {
        return "/charges?order=" + URLEncoder.encode(order, StandardCharsets.UTF_8) + "&key=" + key;
    }
}
