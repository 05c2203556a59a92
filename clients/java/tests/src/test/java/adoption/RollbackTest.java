package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.test.context.transaction.AfterTransaction;
import org.springframework.transaction.annotation.Transactional;

@Transactional
class RollbackTest extends OnPostgres {
    @ParameterizedTest
    @ValueSource(strings = {"/orders", "/orders", "/orders/durable", "/orders/durable", "/orders/recovering"})
    void joinsTheTransactionOfTheTest(String path) throws Exception {
        jdbc.update("INSERT INTO orders (item) VALUES ('fixture')");
        jdbc.execute("ALTER TABLE orders ADD COLUMN uncommitted int"); // A request in another transaction would wait for this forever.
        client.expect(path, "rolled-back-1", "decline", "402", "402 replay");
        client.expect(path, "rolled-back-2", "throw", "502", "502");
        client.expect(path, "rolled-back-3", "fixture", "201", "201 replay");
        client.expect(path, "rolled-back-3", "other", "422 key_reused");
        assertThat(List.of(countOrders("fixture"), countOrders("decline"), countOrders("throw"))).containsExactly(2, 0, 0);
    }

    @AfterTransaction
    void leavesNothing() {
        assertThat(DATABASE.count("orders WHERE item = 'fixture'") + DATABASE.count("guard.idempotency_keys WHERE key LIKE 'rolled-back-%'")).isZero();
    }
}
