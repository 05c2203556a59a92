package shop;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.IdempotencyGuard;
import io.github.payonce.spring.Idempotent;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import javax.sql.DataSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Routes that respond with a unique text, which a test then looks for in a tracer's spans. */
@RestController
class TracedController {
    @Bean
    static FilterRegistrationBean<Filter> tracedFilter(DataSource pool, @Value("${payonce.schema}") String schema) {
        IdempotencyGuard guard = IdempotencyGuard.scoped(pool, request -> "shop");
        guard.schema = schema;
        guard.claimTimeout = Duration.ofSeconds(30);
        FilterRegistrationBean<Filter> registration = new FilterRegistrationBean<>(guard);
        registration.setName("traced");
        registration.addUrlPatterns("/traced/filter");
        return registration;
    }

    @PostMapping("/traced/plain")
    @Idempotent(scope = "'shop'")
    public ResponseEntity<String> respond(@RequestParam int status) {
        return ResponseEntity.status(status).body(UUID.randomUUID().toString());
    }

    @PostMapping("/traced/transaction")
    @Idempotent(scope = "'shop'", transaction = true)
    public ResponseEntity<String> respondInTransaction(@RequestParam int status) {
        return respond(status);
    }

    @PostMapping("/traced/filter")
    public ResponseEntity<String> respondBehindFilter(@RequestParam int status, HttpServletRequest request) {
        Objects.requireNonNull(Claim.of(request));
        return respond(status);
    }
}
