package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.Claim;
import io.github.payonce.spring.Idempotent;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Tests what the pages say about work on another thread, and work that outlives its handler. */
class BackgroundTest {
    private static final List<String> SEEN = new CopyOnWriteArrayList<>();
    private static volatile Claim lastClaim;

    @Test
    void runsOutsideTheRoutesTransaction() {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource"))
            .withUserConfiguration(Routes.class).run(context -> {
                Client client = new Client(context);
                client.expect("/mail/keyed/201", "1", "tea", "201", "201 replay");
                assertThatThrownBy(lastClaim::tx).hasMessageContaining("ends with the handler");
                client.expect("/mail/keyless/201", null, "tea", "201");
                client.expect("/mail/declined/402", "2", "tea", "402");
                assertThat(SEEN).containsExactly("task: keyed 0", "listener: keyed 1",
                    "task: keyless 0", "listener: keyless 1", "task: declined 0");

                client.expect("/write/repeated", "3", "tea", "500", "500");
                client.expect("/write/recorded", "4", "tea", "500", "409 outcome_unknown");
                assertThat(database.jdbc().queryForList("SELECT item FROM orders ORDER BY id", String.class))
                    .containsExactly("keyed", "keyless", "repeated", "repeated", "recorded");
            });
    }

    @RestController
    static class Routes {
        private final JdbcTemplate jdbc;
        private final ApplicationEventPublisher events;

        Routes(JdbcTemplate jdbc, ApplicationEventPublisher events) {
            this.jdbc = jdbc;
            this.events = events;
        }

        record Ordered(String item) { }

        @PostMapping("/mail/{item}/{status}")
        @Idempotent(transaction = true, optional = true)
        public ResponseEntity<Void> order(@PathVariable String item, @PathVariable int status, Claim claim) {
            lastClaim = claim;
            insert(item);
            SEEN.add("task: " + lookUp(item));
            events.publishEvent(new Ordered(item));
            return ResponseEntity.status(status).build();
        }

        @TransactionalEventListener
        public void mail(Ordered event) {
            SEEN.add("listener: " + lookUp(event.item()));
        }

        @PostMapping("/write/{item}")
        @Idempotent(transaction = true)
        public ResponseEntity<Void> writeAndFail(@PathVariable String item, Claim claim) throws Exception {
            insert("rolled back");
            if (item.equals("recorded")) {
                claim.recordEffects();
            }
            runOnAnotherThread(() -> insert(item));
            return ResponseEntity.status(500).build();
        }

        private int insert(String item) {
            return jdbc.update("INSERT INTO orders (item) VALUES (?)", item);
        }

        private String lookUp(String item) {
            return item + " " + runOnAnotherThread(
                () -> jdbc.queryForObject("SELECT count(*) FROM orders WHERE item = ?", Integer.class, item));
        }

        private static int runOnAnotherThread(Supplier<Integer> work) {
            return CompletableFuture.supplyAsync(work, task -> new Thread(task).start()).join();
        }
    }
}
