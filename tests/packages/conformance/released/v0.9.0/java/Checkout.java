package shop;

import io.github.payonce.guard.*;
import io.github.payonce.spring.*;
import java.sql.SQLException;
import java.time.Instant;
import java.util.*;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.web.bind.annotation.*;

@RestController
public class Checkout {
    public record Charge(String id, String status) { }
    public record Outcome(String order, String result) { }

    public interface Provider {
        Charge charge(String reference, int amount, String card, String customer);
        List<Charge> findCharges(String reference, Instant since, String customer);
        String refund(String reference, String charge);
        String findRefund(String reference, String charge);
    }

    private static final Map<String, Integer> STATUSES =
        Map.of("ordered", 201, "unpaid", 402, "unavailable", 409, "refunded", 409, "pending", 503);
    private static final Log LOG = LogFactory.getLog(Checkout.class);
    private final JdbcTemplate jdbc;
    private final GuardTemplate guard;
    private final Provider provider;

    public Checkout(JdbcTemplate jdbc, GuardTemplate guard, Provider provider) {
        this.jdbc = jdbc;
        this.guard = guard;
        this.provider = provider;
    }

    @PostMapping("/orders")
    @Idempotent(scope = "#buyer", transaction = true) // X-User stands for your authentication
    public ResponseEntity<?> createOrder(@RequestHeader("X-User") String buyer, @RequestBody Map<String, String> body) {
        List<String> order = jdbc.queryForList("INSERT INTO orders (buyer, sku, amount)"
            + " SELECT ?, sku, price FROM products WHERE sku = ? RETURNING id", String.class, buyer, body.get("sku"));
        return order.isEmpty() ? ResponseEntity.notFound().build()
            : ResponseEntity.status(201).body(Map.of("order", order.get(0)));
    }

    @PostMapping("/orders/{order}/pay")
    @Idempotent(scope = "#buyer", transaction = true, recovers = true,
        note = "{kind: 'checkout', order: #order, customer: #customer}")
    public ResponseEntity<Outcome> pay(@PathVariable String order, @RequestHeader("X-User") String buyer,
            @RequestHeader("X-Customer") String customer, // stands for the customer ID in that buyer's account
            @RequestBody Map<String, String> body, Claim claim) {
        List<Charge> charges = claim.recovered // an earlier try may have charged
            ? provider.findCharges(claim.reference("charge"), claim.firstAttemptAt, customer) : List.of();
        if (charges.isEmpty()) {
            List<Integer> amount = jdbc.queryForList("SELECT amount FROM orders JOIN products USING (sku)"
                + " WHERE id = ? AND buyer = ? AND charge IS NULL AND stock > 0 FOR UPDATE OF orders",
                Integer.class, order, buyer);
            if (amount.isEmpty()) {
                return ResponseEntity.status(STATUSES.get("unavailable")).body(new Outcome(order, "unavailable"));
            }
            charges = List.of(provider.charge(claim.reference("charge"), amount.get(0), body.get("card"), customer));
        }
        Outcome outcome = recordPurchase(order, charges, false);
        return ResponseEntity.status(STATUSES.get(outcome.result())).body(outcome);
    }

    private Outcome recordPurchase(String order, List<Charge> charges, boolean isLate) {
        return new Outcome(order, jdbc.queryForObject("SELECT record_purchase(?, ?, ?, ?)", String.class, order,
            charges.stream().map(Charge::id).toArray(String[]::new),
            charges.stream().map(Charge::status).toArray(String[]::new), isLate));
    }

    private List<Charge> lookUpCharges(Doubt doubt) {
        return provider.findCharges(doubt.reference("charge"), doubt.firstAttemptAt(), doubt.note().get("customer"));
    }

    private Verdict settleCharges(Doubt doubt, List<Charge> charges) {
        boolean isLate = doubt.response() != null; // the buyer already has another response
        Outcome outcome = recordPurchase(doubt.note().get("order"), charges, isLate);
        return switch (outcome.result()) {
            case "pending" -> Verdict.UNKNOWN;
            case "unpaid" -> Verdict.unpaid(STATUSES.get("unpaid"), outcome);
            default -> Verdict.paid(STATUSES.get(outcome.result()), outcome);
        };
    }

    private void sendRefund(String charge, int tries) {
        RunOptions options = RunOptions.defaults().note(Map.of("kind", "refund", "charge", charge));
        String result = guard.run("refunds", charge + ":" + tries, charge, String.class, options, claim -> {
            String status = provider.refund(claim.reference("refund"), charge);
            if (!status.equals("refunded") && !status.equals("failed")) {
                throw new IllegalStateException("the refund is pending");
            }
            return status;
        }).value();
        if (result.equals("failed")) {
            LOG.error("the refund of " + charge + " failed on try " + (tries + 1));
        }
        String retry = "UPDATE refunds SET tries = tries + 1, due_at = now() + '1 hour'";
        String sql = result.equals("refunded") ? "DELETE FROM refunds" : retry;
        jdbc.update(sql + " WHERE charge = ? AND tries = ?", charge, tries);
    }

    @Scheduled(initialDelay = 60_000, fixedDelay = 60_000)
    public void finishPayments() throws SQLException {
        guard.reconciler().reconcile(Map.of("kind", "checkout"), this::lookUpCharges,
            (tx, doubt, charges) -> settleCharges(doubt, charges));
        guard.reconciler().reconcile(Map.of("kind", "refund"),
            doubt -> provider.findRefund(doubt.reference("refund"), doubt.note().get("charge")),
            (tx, doubt, status) -> Map.of("refunded", Verdict.paid(status), "failed", Verdict.unpaid(status))
                .getOrDefault(status, Verdict.UNKNOWN));
        for (Map<String, Object> due : jdbc.queryForList("SELECT charge, tries FROM refunds"
                + " LEFT JOIN orders USING (charge) WHERE due_at <= now() AND orders.id IS NULL")) {
            try {
                sendRefund((String) due.get("charge"), (Integer) due.get("tries"));
            } catch (RuntimeException e) {
                LOG.warn("a refund is unfinished", e);
            }
        }
        guard.purge();
    }
}
