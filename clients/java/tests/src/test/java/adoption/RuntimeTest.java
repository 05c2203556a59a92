package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.IdempotencyGuard;
import io.github.payonce.spring.Idempotent;
import io.github.payonce.spring.PayonceAutoConfiguration;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.servlet.config.annotation.DelegatingWebMvcConfiguration;

/** Tests that the starter and the filter leave the rest of an application as it is without them. */
class RuntimeTest {
    private static final ThreadLocal<String> AUDIT = new ThreadLocal<>();
    private static final Database DATABASE = Database.createWithGuard();

    @Test
    void leavesAnUnguardedRouteAlone() {
        List<String> plain = observe(false);
        assertThat(plain).containsExactly("202 [X-Part] committed true, in a transaction false, 1",
            "audit set by the route", "interrupted true", "closed true");
        assertThat(observe(true)).isEqualTo(plain);
    }

    @ParameterizedTest
    @CsvSource({"payonce.schema=guard, text/html", "payonce.html-refusals=false, application/problem+json"})
    void refusesAPageNavigation(String property, String type) {
        Application.prepare(OrdersInMemory.class, DATABASE.listProperties("spring.datasource"))
            .withPropertyValues(property).withUserConfiguration(Guarded.class).run(context -> {
                MockHttpServletResponse response = new Client(context).mvc()
                    .perform(MockMvcRequestBuilders.post("/guarded").header("Sec-Fetch-Mode", "navigate"))
                    .andReturn().getResponse();
                assertThat(response.getStatus() + " " + response.getContentType()).startsWith("400 " + type);
            });
    }

    /** Returns the response, what an outer filter sees on its thread afterwards, and the pool's state at the end. */
    private static List<String> observe(boolean hasGuard) {
        List<String> seen = new ArrayList<>();
        HikariDataSource pool = DATABASE.newPool();
        WebApplicationContextRunner runner = new WebApplicationContextRunner().withBean(DataSource.class, () -> pool)
            .withUserConfiguration(DelegatingWebMvcConfiguration.class, Plain.class);
        if (hasGuard) {
            runner = runner.withConfiguration(AutoConfigurations.of(PayonceAutoConfiguration.class))
                .withUserConfiguration(Guarded.class)
                .withPropertyValues("payonce.claim-timeout=30s", Application.ONE_CONNECTION);
        }
        runner.run(context -> {
            IdempotencyGuard guard = IdempotencyGuard.scoped(DATABASE.source(), request -> "s");
            guard.transaction = pool;
            Filter filter = hasGuard ? guard::doFilter : (in, out, chain) -> chain.doFilter(in, out);
            MockMvc mvc = MockMvcBuilders.webAppContextSetup(context).addFilter(filter, "/filtered").build();
            if (hasGuard) {
                new Client(mvc, null).expect("/guarded", "a", "tea", "200", "200 replay");
                new Client(mvc, null).expect("/filtered", "b", "tea", "200", "200 replay");
            }
            MockHttpServletResponse response = new Client(mvc, null).send("/plain", "c", "{}");
            seen.add(response.getStatus() + " " + response.getHeaderNames() + " " + response.getContentAsString());
            seen.addAll(List.of("audit " + AUDIT.get(), "interrupted " + Thread.interrupted()));
            AUDIT.remove();
        });
        seen.add("closed " + pool.isClosed());
        DATABASE.awaitConnections(0);
        return seen;
    }

    @RestController
    static class Plain {
        private final JdbcTemplate jdbc;

        Plain(DataSource pool) {
            jdbc = new JdbcTemplate(pool);
        }

        @PostMapping("/plain")
        public void stream(HttpServletResponse response) throws IOException {
            response.setStatus(202);
            response.setHeader("X-Part", "first");
            response.flushBuffer();
            response.getWriter().printf("committed %s, in a transaction %s, %s", response.isCommitted(),
                TransactionSynchronizationManager.isActualTransactionActive(),
                jdbc.queryForObject("SELECT 1", Integer.class));
            AUDIT.set("set by the route");
            Thread.currentThread().interrupt();
        }

        @PostMapping("/filtered")
        public String runBehindFilter() {
            return "ok";
        }
    }

    @RestController
    static class Guarded {
        @PostMapping("/guarded")
        @Idempotent(scope = "'s'")
        public String run() {
            return "ok";
        }
    }
}
