package late;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.github.payonce.guard.Claim;
import io.github.payonce.spring.Idempotent;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.core.Ordered;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** The app for late_commit_test.go. It does nothing to have its successes stored late. */
@SpringBootApplication(proxyBeanMethods = false)
@RestController
public class LateApplication {
    private final JdbcTemplate jdbc;

    record Order(@JsonProperty("order_id") String id, Integer redirect) { }

    LateApplication(JdbcTemplate jdbc) {
        this.jdbc = jdbc;
    }

    public static void main(String[] arguments) {
        URI database = URI.create(System.getenv("DATABASE_URL"));
        String[] account = database.getUserInfo().split(":");
        String address = database.getHost() + ":" + database.getPort() + database.getPath();
        SpringApplication.run(LateApplication.class, "--spring.datasource.url=jdbc:postgresql://" + address,
            "--spring.datasource.username=" + account[0], "--spring.datasource.password=" + account[1],
            "--server.address=127.0.0.1", "--server.port=" + System.getenv("PORT"));
    }

    /** This filter has the highest precedence, and the starter's must still come before it. */
    @Bean
    static FilterRegistrationBean<Filter> commitLate(TransactionTemplate transactions) {
        FilterRegistrationBean<Filter> registration = new FilterRegistrationBean<>((request, response, chain) -> {
            try {
                transactions.executeWithoutResult(status -> {
                    try {
                        chain.doFilter(request, response);
                    } catch (IOException | ServletException e) {
                        throw new IllegalStateException(e);
                    }
                });
            } catch (RuntimeException e) {
                String failure = ((HttpServletRequest) request).getHeader("On-Failure");
                if (failure == null || failure.equals("raise")) {
                    throw e;
                }
                response.reset();
                ((HttpServletResponse) response).setStatus(Integer.parseInt(failure));
            }
        });
        registration.setOrder(Ordered.HIGHEST_PRECEDENCE);
        return registration;
    }

    @PostMapping("/late")
    @Idempotent(scope = "getHeader('Authorization')")
    public ResponseEntity<String> buy(@RequestBody Order order, Claim claim) throws IOException {
        if (!claim.recovered || callProvider("GET", order) == 404) {
            callProvider("POST", order);
        }
        jdbc.update("INSERT INTO orders (order_id) VALUES (?)", order.id());
        return order.redirect() == null ? ResponseEntity.status(201).body(claim.downstreamKey)
            : ResponseEntity.status(order.redirect()).header("Location", "/thanks").build();
    }

    @PostMapping("/late-recovers")
    @Idempotent(scope = "getHeader('Authorization')", recovers = true)
    public ResponseEntity<String> buyOrRecover(@RequestBody Order order, Claim claim) throws IOException {
        return buy(order, claim);
    }

    private static int callProvider(String method, Order order) throws IOException {
        URI address = URI.create("http://" + System.getenv("PROVIDER") + "/" + order.id());
        HttpURLConnection call = (HttpURLConnection) address.toURL().openConnection();
        call.setRequestMethod(method);
        return call.getResponseCode();
    }
}
