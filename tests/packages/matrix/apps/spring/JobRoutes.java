package shop;

import io.github.payonce.guard.InDoubtException;
import io.github.payonce.guard.InProgressException;
import io.github.payonce.guard.MismatchException;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import io.github.payonce.guard.UnavailableException;
import io.github.payonce.spring.GuardTemplate;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.commons.logging.LogFactory;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;

/** Runs the shop's work as a job, which needs release 0.6.0 or newer. */
@RestController
record JobRoutes(Shop shop, Checkout checkout, GuardTemplate guard) {
    private static final Map<Class<?>, String> OUTCOMES = Map.of(
        InProgressException.class, "in_progress", UnavailableException.class, "unavailable",
        InDoubtException.class, "in_doubt", MismatchException.class, "mismatch");

    @PostMapping("/jobs/{form}")
    public Map<String, String> deliver(@PathVariable String form, @RequestBody Shop.Order order) {
        RunOptions options = chooseOptions(form);
        return report(() ->
            guard.run("shop", order.id(), order.id(), String.class, options, claim -> shop.sell(form, order, claim)));
    }

    @PostMapping("/checkout/jobs/{form}")
    public Map<String, String> deliverCheckout(@PathVariable String form, @RequestHeader("Idempotency-Key") String key,
            @RequestBody Checkout.Cart cart) {
        RunOptions options = chooseOptions(form).note(Map.of("order_id", cart.order())).transaction(true);
        return report(() ->
            guard.run("shop", key, cart.order(), String.class, options, claim -> checkout.sell(cart, claim)));
    }

    private static RunOptions chooseOptions(String form) {
        return RunOptions.defaults().lease(Duration.ofSeconds(4))
            .transaction(form.startsWith("transaction")).recovers(form.endsWith("recovers"));
    }

    private static Map<String, String> report(Callable<RunResult<String>> job) {
        try {
            return Map.of("outcome", "done", "value", job.call().value());
        } catch (Exception e) {
            LogFactory.getLog(JobRoutes.class).warn("a job failed: " + e);
            return Map.of("outcome", OUTCOMES.getOrDefault(e.getClass(), "error"));
        }
    }
}
