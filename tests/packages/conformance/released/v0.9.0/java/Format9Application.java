package shop;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.github.payonce.guard.Reconciler;
import io.github.payonce.guard.Verdict;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.Idempotent;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.sql.SQLException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.stereotype.Component;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Serves the checkout that 0.9.0 printed. Do not adapt it to later versions. */
@SpringBootApplication(proxyBeanMethods = false,
    excludeName = "org.springframework.boot.autoconfigure.security.servlet.SecurityAutoConfiguration")
@RestController
public class Format9Application {
    private final Checkout checkout;
    private final Reconciler reconciler;

    Format9Application(Checkout checkout, GuardTemplate guard) {
        this.checkout = checkout;
        reconciler = guard.reconciler();
    }

    public static void main(String[] arguments) {
        System.setProperty("sun.net.http.retryPost", "false");
        System.setProperty("payonce.html-refusals", "false");
        SpringApplication.run(Format9Application.class, arguments);
    }

    @PostMapping("/json-only")
    @Idempotent(scope = "'shop'")
    public String refuseInJson() {
        return "";
    }

    @PostMapping("/reconcile-blindly")
    public long reconcileBlindly() throws SQLException {
        long before = reconciler.countContradicted();
        reconciler.reconcile(Map.of("kind", "checkout"), doubt -> "", (tx, doubt, found) -> Verdict.unpaid(402, ""));
        return reconciler.countContradicted() - before;
    }

    @PostMapping("/reconcile")
    public void reconcile() throws SQLException {
        checkout.finishPayments();
    }

    /** The provider client. A card names an account of the tests' ledger. */
    @Component
    static class Ledger implements Checkout.Provider {
        private final ObjectMapper json = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

        record Reply(String id, String status, List<Checkout.Charge> charges) { }

        @Override
        public Checkout.Charge charge(String reference, int amount, String card, String customer) {
            Reply got = call("POST", "/charges?order=" + card + "&key=" + reference + "&amount=" + amount);
            return new Checkout.Charge(got.id(), got.status());
        }

        @Override
        public List<Checkout.Charge> findCharges(String reference, Instant since, String customer) {
            return call("GET", "/charges?key=" + reference).charges();
        }

        @Override
        public String refund(String reference, String charge) {
            return call("POST", "/refunds?key=" + reference + "&charge=" + charge).status();
        }

        @Override
        public String findRefund(String reference, String charge) {
            return call("GET", "/refunds?key=" + reference + "&charge=" + charge).status();
        }

        private Reply call(String method, String path) {
            try {
                URI address = URI.create("http://" + System.getenv("PROVIDER") + path);
                HttpURLConnection call = (HttpURLConnection) address.toURL().openConnection();
                call.setRequestMethod(method);
                boolean isEmpty = call.getResponseCode() == 404;
                return json.readValue(isEmpty ? call.getErrorStream() : call.getInputStream(), Reply.class);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
