package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.payonce.guard.Claim;
import io.github.payonce.spring.Idempotent;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.web.bind.annotation.ModelAttribute;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

class WaitTest {
    private static final AtomicInteger RUNS = new AtomicInteger();
    private static volatile CompletableFuture<Void> provider;

    @ParameterizedTest
    @CsvSource({"payonce.max-waiters=1, 1", "server.tomcat.threads.max=8, 2"})
    void endsADoubleClickOnThePaidPage(String limit, int waiters) {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource")).withPropertyValues(limit)
            .withUserConfiguration(Checkout.class).run(context -> {
                Client client = new Client(context);
                CompletableFuture<String> first = submitFirst(client, "/checkout");
                List<CompletableFuture<String>> duplicates = Stream.generate(() -> submit(client, "/checkout", "5")).limit(waiters + 2).toList();
                awaitRefusals(duplicates, 2);
                provider.complete(null);
                assertThat(first.join()).isEqualTo("303 /paid/1");
                assertThat(duplicates.stream().map(CompletableFuture::join).sorted().toList())
                    .startsWith(Stream.generate(() -> "303 replay /paid/1").limit(waiters).toArray(String[]::new))
                    .endsWith("409 key_in_progress null", "409 key_in_progress null");
                assertThat(submit(client, "/checkout", "6").join()).isEqualTo("422 key_reused null");
            });
    }

    /**
     * A duplicate request loads an entity, and then waits for the key. When the first request releases the key, the duplicate runs. Checks that its
     * change to the entity is saved.
     *
     * <p>The test sends two duplicates, but only one may wait, and the other gets 409. That is because a waiting request keeps its connection under
     * open-in-view, and waiting requests may hold only a quarter of the pool's four connections.
     */
    @Test
    void keepsTheEntitiesOfAWaiterInView() {
        Database database = Database.createWithGuard();
        database.jdbc().execute("INSERT INTO orders VALUES (1, 'unpaid')");
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource")).withUserConfiguration(WithEntities.class)
            .withPropertyValues("spring.autoconfigure.exclude=", "spring.datasource.hikari.maximum-pool-size=4",
                "spring.datasource.hikari.transaction-isolation=TRANSACTION_REPEATABLE_READ").run(context -> {
                Client client = new Client(context);
                CompletableFuture<String> first = submitFirst(client, "/entities");
                List<CompletableFuture<String>> duplicates = List.of(submit(client, "/entities", "5"), submit(client, "/entities", "5"));
                awaitRefusals(duplicates, 1);
                provider.complete(null);
                assertThat(first.join()).isEqualTo("503 null");
                assertThat(duplicates.stream().map(CompletableFuture::join)).containsExactlyInAnyOrder("201 null", "409 key_in_progress null");
                assertThat(database.count("orders WHERE item = 'paid'")).isOne();
            });
    }

    private static CompletableFuture<String> submitFirst(Client client, String path) {
        RUNS.set(0);
        provider = new CompletableFuture<>();
        CompletableFuture<String> first = submit(client, path, "5");
        Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> RUNS.get() == 1 || first.isDone());
        return first;
    }

    private static void awaitRefusals(List<CompletableFuture<String>> duplicates, int count) {
        Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> duplicates.stream().filter(CompletableFuture::isDone).count() >= count);
    }

    /**
     * Posts a form. The CSRF token differs every time, as in a real browser, so a duplicate's body is not identical.
     */
    private static CompletableFuture<String> submit(Client client, String path, String amount) {
        return CompletableFuture.supplyAsync(() -> {
            try {
                MockHttpServletResponse response = client.mvc().perform(MockMvcRequestBuilders.post(path).contentType("application/x-www-form-urlencoded")
                    .content("key=k&amount=" + amount + "&_csrf=" + System.nanoTime())).andReturn().getResponse();
                return Client.summarize(response) + " " + response.getHeader("Location");
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }, task -> new Thread(task).start());
    }

    @RestController
    static class Checkout {
        @PostMapping("/checkout")
        @Idempotent(scope = "'buyer'", key = "#key", fingerprint = "#amount", waitFor = "5m")
        public ResponseEntity<Void> pay(@RequestParam String key, @RequestParam int amount) {
            int run = RUNS.incrementAndGet();
            provider.join();
            return ResponseEntity.status(HttpStatus.SEE_OTHER).location(URI.create("/paid/" + run)).build();
        }
    }

    @Entity
    @Table(name = "orders")
    static class Invoice {
        @Id
        int id;
        String item;
    }

    @RestController
    static class WithEntities {
        @PersistenceContext
        private EntityManager entities;

        @ModelAttribute
        public Invoice load() {
            return entities.find(Invoice.class, 1);
        }

        @PostMapping("/entities")
        @Idempotent(scope = "'buyer'", key = "getParameter('key')", fingerprint = "getParameter('amount')", waitFor = "5m", transaction = true)
        public ResponseEntity<Void> pay(@ModelAttribute(binding = false) Invoice invoice, Claim claim) {
            if (RUNS.incrementAndGet() == 1) {
                provider.join();
                claim.release();
                return ResponseEntity.status(503).build();
            }
            invoice.item = "paid";
            return ResponseEntity.status(201).build();
        }
    }
}
