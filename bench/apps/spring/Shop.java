package shop;

import io.github.payonce.guard.Claim;
import io.github.payonce.spring.Idempotent;
import jakarta.persistence.EntityManager;
import java.net.URI;
import java.util.Map;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.http.HttpStatus;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The benchmark's app for Spring Boot with JPA. */
@SpringBootApplication(proxyBeanMethods = false)
@RestController
@ResponseStatus(HttpStatus.CREATED)
public class Shop {
    private final EntityManager entities;
    private final TransactionTemplate transactions;

    public Shop(EntityManager entities, TransactionTemplate transactions) {
        this.entities = entities;
        this.transactions = transactions;
    }

    public static void main(String[] arguments) {
        URI database = URI.create(System.getenv("DATABASE_URL"));
        String[] account = database.getUserInfo().split(":");
        new SpringApplicationBuilder(Shop.class).properties(
            "server.address=127.0.0.1",
            "server.port=${PORT}",
            "logging.level.root=warn",
            "spring.datasource.url=jdbc:postgresql://" + database.getHost() + ":" + database.getPort() + database.getPath(),
            "spring.datasource.username=" + account[0],
            "spring.datasource.password=" + account[1]).run(arguments);
    }

    @PostMapping("/unguarded")
    public Map<String, Integer> createUnguarded(@RequestBody Map<String, String> body) {
        return commitOrder(body);
    }

    @PostMapping("/transaction")
    @Idempotent(scope = "getHeader('Authorization')", transaction = true)
    public Map<String, Integer> createInTransaction(@RequestBody Map<String, String> body) {
        return insertOrder(body);
    }

    @PostMapping("/separate")
    @Idempotent(scope = "getHeader('Authorization')")
    public Map<String, Integer> createSeparately(@RequestBody Map<String, String> body) {
        return commitOrder(body);
    }

    @PostMapping("/checkout")
    @Idempotent(scope = "getHeader('Authorization')", transaction = true, recovers = true,
        note = "{kind: 'checkout', order: #body['order_id']}")
    public Map<String, Integer> checkOut(@RequestBody Map<String, String> body, Claim claim) {
        claim.reference("charge");
        return insertOrder(body);
    }

    private Map<String, Integer> commitOrder(Map<String, String> body) {
        return transactions.execute(status -> insertOrder(body));
    }

    private Map<String, Integer> insertOrder(Map<String, String> body) {
        Purchase purchase = new Purchase();
        purchase.orderId = body.get("order_id");
        entities.persist(purchase);
        return Map.of("id", purchase.id);
    }
}
