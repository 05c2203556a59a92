package adoption;

import io.github.payonce.guard.Claim;
import io.github.payonce.spring.Idempotent;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.config.annotation.InterceptorRegistry;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** The base class of tests that need a real container. Each test chooses the filters around the same routes. */
@SpringBootTest(classes = Application.class, webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT, properties = {
    "server.address=127.0.0.1", "server.compression.enabled=true", "spring.datasource.hikari.maximum-pool-size=2"})
@Import(OnTomcat.Shop.class)
abstract class OnTomcat {
    static final Database DATABASE = Database.createWithGuard();
    static final AtomicInteger CHARGES = new AtomicInteger();
    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    static volatile List<Filter> filters;
    static volatile Runnable afterCompletion;

    final String key = UUID.randomUUID().toString();
    @Value("${local.server.port}")
    int port;

    @DynamicPropertySource
    static void configure(DynamicPropertyRegistry properties) {
        properties.add("spring.datasource.url", DATABASE::url);
        properties.add("spring.datasource.username", Database::user);
        properties.add("spring.datasource.password", Database::password);
        DATABASE.jdbc().execute("ALTER TABLE orders ADD UNIQUE (item) DEFERRABLE INITIALLY DEFERRED");
    }

    @BeforeEach
    void reset() {
        filters = List.of();
        afterCompletion = () -> { };
        CHARGES.set(0);
        Logs.take();
    }

    HttpRequest.Builder newRequest(String path) {
        return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path)).header("Idempotency-Key", key)
            .POST(HttpRequest.BodyPublishers.noBody());
    }

    String send(String path) throws Exception {
        return summarize(send(newRequest(path)));
    }

    static HttpResponse<byte[]> send(HttpRequest.Builder request) throws IOException, InterruptedException {
        return HTTP.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
    }

    static String summarize(HttpResponse<byte[]> response) throws Exception {
        MockHttpServletResponse copy = new MockHttpServletResponse();
        copy.setStatus(response.statusCode());
        response.headers().map().forEach((name, values) -> copy.setHeader(name, values.get(0)));
        copy.getOutputStream().write(response.body());
        return Client.summarize(copy);
    }

    static String readText(HttpResponse<byte[]> response) {
        return new String(response.body(), StandardCharsets.UTF_8);
    }

    /** Returns a filter that runs the given ones in order. */
    private static Filter join(List<Filter> all) {
        return (request, response, chain) -> {
            if (all.isEmpty()) {
                chain.doFilter(request, response);
            } else {
                Filter rest = join(all.subList(1, all.size()));
                all.get(0).doFilter(request, response, (in, out) -> rest.doFilter(in, out, chain));
            }
        };
    }

    @RestController
    static class Shop implements WebMvcConfigurer {
        /** The receipt is larger than Tomcat's buffer, so Tomcat would send it at once. */
        static final String RECEIPT = "paid ".repeat(4000);

        private final JdbcTemplate jdbc;

        Shop(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        @Bean
        static Filter chosenFilters() {
            return (request, response, chain) -> join(filters).doFilter(request, response, chain);
        }

        @Override
        public void addInterceptors(InterceptorRegistry registry) {
            registry.addInterceptor(new HandlerInterceptor() {
                @Override
                public void afterCompletion(HttpServletRequest in, HttpServletResponse out, Object to, Exception e) {
                    afterCompletion.run();
                }
            });
        }

        /** A test may put the servlet filter before this route. A commit fails if the item is already ordered. */
        @PostMapping("/unannotated")
        public ResponseEntity<String> charge(HttpServletRequest request) {
            CHARGES.incrementAndGet();
            jdbc.update("INSERT INTO orders (item) VALUES (?)", request.getParameter("item"));
            request.getSession().setAttribute("paid", true);
            int status = Integer.parseInt(Objects.requireNonNullElse(request.getParameter("status"), "201"));
            return ResponseEntity.status(status).header("Location", "/thanks").body(RECEIPT);
        }

        @PostMapping("/pay")
        @Idempotent(scope = "'shop'")
        public ResponseEntity<String> pay(HttpServletRequest request) {
            return charge(request);
        }

        @PostMapping("/noted")
        @Idempotent(scope = "'shop'", note = "{kind: 'checkout'}")
        public ResponseEntity<String> payWithNote(HttpServletRequest request, Claim claim) {
            return charge(request);
        }

        @PostMapping("/forward")
        public void forward(HttpServletRequest request, HttpServletResponse response)
                throws IOException, ServletException {
            request.getRequestDispatcher("/pay").forward(request, response);
        }

        @PostMapping("/async")
        public Callable<String> respondLater() {
            return () -> "later";
        }
    }
}
