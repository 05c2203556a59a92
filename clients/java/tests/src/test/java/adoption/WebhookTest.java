package adoption;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.springframework.test.util.ReflectionTestUtils;

/** Runs the Alipay receiver of docs/jobs.md. */
class WebhookTest {
    private interface Delivery {
        void send(String status, PrivateKey key) throws GeneralSecurityException;
    }

    /** The key of the order "earlier" was stored with a TTL of only 30 days. */
    @Test
    void creditsNothingForTradeFinishedAfter400Days() throws Exception {
        Manual.compile("AlipayPayments", Manual.readBlock("docs/jobs.md", "class AlipayPayments"));
        Class<?> receiver = Class.forName("shop.AlipayPayments");
        KeyPair alipay = KeyPairGenerator.getInstance("RSA").generateKeyPair();
        PrivateKey forger = KeyPairGenerator.getInstance("RSA").generateKeyPair().getPrivate();
        Database database = Database.createWithGuard();
        database.jdbc().execute("""
            DROP TABLE orders; CREATE TABLE orders (id text, paid boolean); CREATE TABLE credits (order_id text);
            INSERT INTO orders VALUES ('earlier', false), ('new', false)""");
        Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource")).withBean(receiver)
            .run(context -> {
                Delivery deliver = (status, key) -> {
                    for (String order : new String[] {"earlier", "new", "new"}) {
                        Map<String, String> notification = sign(key,
                            Map.of("trade_status", status, "trade_no", "trade-" + order, "out_trade_no", order));
                        boolean isGenuine = verify(alipay.getPublic(), notification);
                        assertThat(isGenuine).isEqualTo(key != forger);
                        if (isGenuine) {
                            ReflectionTestUtils.invokeMethod(context.getBean(receiver), "credit", notification);
                        }
                    }
                };
                deliver.send("WAIT_BUYER_PAY", alipay.getPrivate());
                deliver.send("TRADE_SUCCESS", forger);
                assertThat(database.count("credits")).isZero();
                deliver.send("TRADE_SUCCESS", alipay.getPrivate());
                database.jdbc().execute(
                    "UPDATE guard.idempotency_keys SET expires_at = now() + '30 days' WHERE key = 'trade-earlier'");
                database.passTime("400 days");
                assertThat(database.count("guard.idempotency_keys WHERE expires_at > now()")).isOne();
                deliver.send("TRADE_FINISHED", alipay.getPrivate());
                assertThat(database.jdbc().queryForList("SELECT order_id FROM credits", String.class))
                    .containsExactlyInAnyOrder("earlier", "new");
            });
    }

    private static Map<String, String> sign(PrivateKey key, Map<String, String> fields)
            throws GeneralSecurityException {
        Signature rsa2 = Signature.getInstance("SHA256withRSA");
        rsa2.initSign(key);
        rsa2.update(joinSigned(fields));
        Map<String, String> signed = new HashMap<>(fields);
        signed.putAll(Map.of("sign_type", "RSA2", "sign", Base64.getEncoder().encodeToString(rsa2.sign())));
        return signed;
    }

    /** The part that the page leaves to its reader. */
    private static boolean verify(PublicKey key, Map<String, String> notification) throws GeneralSecurityException {
        Signature rsa2 = Signature.getInstance("SHA256withRSA");
        rsa2.initVerify(key);
        rsa2.update(joinSigned(notification));
        return rsa2.verify(Base64.getDecoder().decode(notification.get("sign")));
    }

    private static byte[] joinSigned(Map<String, String> fields) {
        return fields.keySet().stream().filter(name -> !name.startsWith("sign")).sorted()
            .map(name -> name + "=" + fields.get(name)).collect(Collectors.joining("&")).getBytes(UTF_8);
    }
}
