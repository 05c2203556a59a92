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
import java.util.OptionalInt;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.core.Ordered;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.config.annotation.InterceptorRegistry;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** The app for late_commit_test.go and rejections_test.go. It does nothing to have its successes stored late. */
@SpringBootApplication(proxyBeanMethods = false)
@RestController
public class LateApplication implements WebMvcConfigurer {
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
        registration.addUrlPatterns("/late", "/late-recovers");
        registration.setOrder(Ordered.HIGHEST_PRECEDENCE);
        return registration;
    }

    @Override
    public void addInterceptors(InterceptorRegistry registry) {
        registry.addInterceptor(new HandlerInterceptor() {
            @Override
            public boolean preHandle(HttpServletRequest request, HttpServletResponse response, Object handler) {
                OptionalInt status = readRejection(request, "limit");
                status.ifPresent(response::setStatus);
                return status.isEmpty();
            }
        });
    }

    @PostMapping("/late")
    @Idempotent(scope = "getHeader('Authorization')")
    public ResponseEntity<String> buy(@RequestBody Order order, Claim claim, HttpServletRequest request)
            throws IOException {
        readRejection(request, "release").ifPresent(status -> {
            claim.release();
            throw new ResponseStatusException(HttpStatusCode.valueOf(status));
        });
        if (!claim.recovered || callProvider("GET", order) == 404) {
            callProvider("POST", order);
        }
        jdbc.update("INSERT INTO orders (order_id) VALUES (?)", order.id());
        readRejection(request, "throw").ifPresent(status -> {
            throw new ResponseStatusException(HttpStatusCode.valueOf(status));
        });
        OptionalInt rejection = readRejection(request, "respond");
        if (rejection.isPresent()) {
            return ResponseEntity.status(rejection.getAsInt()).build();
        }
        return order.redirect() == null ? ResponseEntity.status(201).body(claim.downstreamKey)
            : ResponseEntity.status(order.redirect()).header("Location", "/thanks").build();
    }

    @PostMapping("/late-recovers")
    @Idempotent(scope = "getHeader('Authorization')", recovers = true)
    public ResponseEntity<String> buyOrRecover(@RequestBody Order order, Claim claim, HttpServletRequest request)
            throws IOException {
        return buy(order, claim, request);
    }

    @PostMapping("/late-joined")
    @Idempotent(scope = "getHeader('Authorization')", recovers = true, transaction = true)
    public ResponseEntity<String> buyInTransaction(@RequestBody Order order, Claim claim, HttpServletRequest request)
            throws IOException {
        return buy(order, claim, request);
    }

    /** Returns the status in the header Rejection, if that header begins with the word. */
    private static OptionalInt readRejection(HttpServletRequest request, String word) {
        String header = request.getHeader("Rejection");
        return header != null && header.startsWith(word + " ")
            ? OptionalInt.of(Integer.parseInt(header.substring(word.length() + 1))) : OptionalInt.empty();
    }

    private static int callProvider(String method, Order order) throws IOException {
        URI address = URI.create("http://" + System.getenv("PROVIDER") + "/" + order.id());
        HttpURLConnection call = (HttpURLConnection) address.toURL().openConnection();
        call.setRequestMethod(method);
        return call.getResponseCode();
    }
}
