package shop;

import io.github.payonce.guard.InDoubtException;
import io.github.payonce.guard.InProgressException;
import io.github.payonce.guard.MismatchException;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.UnavailableException;
import io.github.payonce.spring.GuardTemplate;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.commons.logging.LogFactory;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** Runs the shop's work as a job, which needs release 0.6.0 or newer. */
@RestController
record JobRoutes(Shop shop, GuardTemplate guard) {
    private static final Map<Class<?>, String> OUTCOMES = Map.of(
        InProgressException.class, "in_progress", UnavailableException.class, "unavailable",
        InDoubtException.class, "in_doubt", MismatchException.class, "mismatch");

    @PostMapping("/jobs/{form}")
    public Map<String, String> deliver(@PathVariable String form, @RequestBody Shop.Order order) {
        RunOptions options = RunOptions.defaults().lease(Duration.ofSeconds(4))
            .transaction(form.startsWith("transaction")).recovers(form.endsWith("recovers"));
        return report(() ->
            guard.run("shop", order.id(), order.id(), String.class, options, claim -> shop.sell(form, order, claim)));
    }

    static Map<String, String> report(Callable<?> job) {
        try {
            job.call();
            return Map.of("outcome", "done");
        } catch (Exception e) {
            LogFactory.getLog(JobRoutes.class).warn("a job failed: " + e);
            return Map.of("outcome", OUTCOMES.getOrDefault(e.getClass(), "error"));
        }
    }
}
