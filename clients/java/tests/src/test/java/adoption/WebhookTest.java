package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.test.util.ReflectionTestUtils;

/** Runs the Alipay receiver of docs/jobs.md. */
class WebhookTest {
    /** The key of the order "earlier" has the TTL of 30 days that a receiver may have used before. */
    @Test
    void creditsNothingForTradeFinishedAfter400Days() throws Exception {
        Manual.compile("AlipayPayments", Manual.readBlock("docs/jobs.md", "class AlipayPayments"));
        Class<?> receiver = Class.forName("shop.AlipayPayments");
        Database database = Database.createWithGuard();
        database.jdbc().execute("""
            DROP TABLE orders; CREATE TABLE orders (id text, paid boolean); CREATE TABLE credits (order_id text);
            INSERT INTO orders VALUES ('earlier', false), ('new', false)""");
        Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource")).withBean(receiver)
            .run(context -> {
                Consumer<String> deliver = status -> {
                    for (String order : new String[] {"earlier", "new", "new"}) {
                        ReflectionTestUtils.invokeMethod(context.getBean(receiver), "credit",
                            Map.of("trade_status", status, "trade_no", "trade-" + order, "out_trade_no", order));
                    }
                };
                deliver.accept("WAIT_BUYER_PAY");
                assertThat(database.count("credits")).isZero();
                deliver.accept("TRADE_SUCCESS");
                database.jdbc().execute(
                    "UPDATE guard.idempotency_keys SET expires_at = now() + '30 days' WHERE key = 'trade-earlier'");
                database.passTime("400 days");
                assertThat(database.count("guard.idempotency_keys WHERE expires_at > now()")).isOne();
                deliver.accept("TRADE_FINISHED");
                assertThat(database.jdbc().queryForList("SELECT order_id FROM credits", String.class))
                    .containsExactlyInAnyOrder("earlier", "new");
            });
    }
}
