package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.IdempotencyGuard;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.WebApplicationContext;

/** Tests routes behind a filter that holds a transaction. */
class OuterTransactionTest {
    private static final String WARNING = "commits after the response is stored";

    @Test
    void warnsOnceForEachRouteWithoutItsOwnTransaction() {
        Application.prepare(OrdersInTable.class, Database.createWithGuard().listProperties("spring.datasource"))
            .run(context -> {
                Client writing = newClient(context, holdTransaction(context, false));
                new Client(context).expect("/charges", "no filter", "tea", "201");
                newClient(context, holdTransaction(context, true)).expect("/charges", "no filter", "tea", "201 replay");
                writing.expect("/orders", "own transaction", "tea", "201", "201 replay");
                assertThat(Logs.take()).doesNotContain(WARNING);
                for (String route : new String[] {"/charges", "/json/charges"}) {
                    writing.expect(route, route + 1, "tea", "201", "201 replay");
                    writing.expect(route, route + 2, "tea", "201");
                    assertThat(Logs.take()).containsOnlyOnce(WARNING).contains("OrdersController#charge");
                }
            });
    }

    /** The order of filters that docs/servlet.md asks for. */
    @Test
    void leavesTheKeyInDoubtIfALaterFilterCannotCommit() {
        Database database = Database.createWithGuard();
        database.jdbc().execute("ALTER TABLE orders ADD UNIQUE (item) DEFERRABLE INITIALLY DEFERRED");
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource"))
            .withUserConfiguration(Plain.class).run(context -> {
                IdempotencyGuard guard = IdempotencyGuard.scoped(database.source(), HttpServletRequest::getRemoteUser);
                guard.claimTimeout = Duration.ofSeconds(30);
                Filter transaction = holdTransaction(context, false);
                Client client = newClient(context, guard::doFilter, (request, response, chain) -> {
                    try {
                        transaction.doFilter(request, response, chain);
                    } catch (RuntimeException e) {
                        Claim.of(request).abandon();
                        throw e;
                    }
                });
                client.expect("/plain", "first", "tea", "200", "200 replay");
                // The guard only logs an exception that follows a complete response, as with Spring Boot 3.
                Throwable thrown = catchThrowable(() -> client.send("/plain", "second", "{}"));
                assertThat(thrown + Logs.take()).containsAnyOf("duplicate key", "a servlet failed after its response");
                client.expect("/plain", "second", "{}", "409 outcome_unknown");
                assertThat(database.count("orders")).isOne();
            });
    }

    private static Client newClient(WebApplicationContext context, Filter... filters) {
        return new Client(MockMvcBuilders.webAppContextSetup(context).addFilters(filters).build(), null);
    }

    private static Filter holdTransaction(WebApplicationContext context, boolean isReadOnly) {
        TransactionTemplate transactions =
            new TransactionTemplate(context.getBean(TransactionTemplate.class).getTransactionManager());
        transactions.setReadOnly(isReadOnly);
        return (request, response, chain) -> transactions.executeWithoutResult(status -> {
            try {
                chain.doFilter(request, response);
            } catch (IOException | ServletException e) {
                throw new IllegalStateException(e);
            }
        });
    }

    @RestController
    record Plain(JdbcTemplate jdbc) {
        @PostMapping("/plain")
        public String create() {
            jdbc.update("INSERT INTO orders (item) VALUES ('tea')");
            return "created";
        }
    }
}
