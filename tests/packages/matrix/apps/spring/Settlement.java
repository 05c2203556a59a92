package shop;

import com.fasterxml.jackson.databind.JsonNode;
import io.github.payonce.guard.Doubt;
import io.github.payonce.guard.Reconciler;
import io.github.payonce.guard.Verdict;
import io.github.payonce.spring.GuardTemplate;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The checkout's reconciler and webhook. */
@RestController
record Settlement(Checkout checkout, GuardTemplate guard) {
    @PostMapping("/reconcile")
    public Reconciler.Counts reconcile() throws SQLException {
        return guard.reconciler().reconcile(Map.of(),
            doubt -> Checkout.findCharges(doubt.note().get("order_id"), doubt.reference("charge")), this::settle);
    }

    @PostMapping("/webhook")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    public void receive(@RequestBody JsonNode event) throws Exception {
        guard.reconciler().confirmPaid("shop", event.get("key").asText(), List.of(event.get("charge")), this::settle);
    }

    private Verdict settle(Connection tx, Doubt doubt, Iterable<JsonNode> charges) {
        String order = doubt.note().get("order_id");
        String result = "unpaid";
        for (JsonNode charge : charges) {
            if (charge.get("status").asText().equals("pending")) {
                return Verdict.UNKNOWN;
            }
            order = charge.get("order_id").asText();
            String recorded = checkout.recordCharge(charge, doubt.response() != null);
            result = List.of(result, recorded).contains("ordered") ? "ordered" : "refunded";
        }
        Map<String, String> body = Map.of("order_id", order, "result", result);
        if (result.equals("unpaid")) {
            return doubt.isJob() ? Verdict.unpaid(result) : Verdict.unpaid(402, body);
        }
        return doubt.isJob() ? Verdict.paid(result) : Verdict.paid(Checkout.chooseStatus(result), body);
    }
}
