package shop;

import io.github.payonce.spring.Idempotent;
import jakarta.persistence.EntityManager;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;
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
    private final JdbcTemplate jdbc;

    public Shop(EntityManager entities, JdbcTemplate jdbc) {
        this.entities = entities;
        this.jdbc = jdbc;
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
    @Transactional
    public Map<String, Integer> createUnguarded(@RequestBody Map<String, String> body) {
        return insertOrder(body);
    }

    @PostMapping("/floor")
    @Transactional
    public Map<String, Integer> createWithFloor(@RequestBody Map<String, String> body) {
        Map<String, Integer> response = insertOrder(body);
        jdbc.queryForList("SELECT body FROM floor_keys WHERE key = ?", body.get("order_id"));
        jdbc.update("INSERT INTO floor_keys VALUES (?, ?)", body.get("order_id"), response.toString().getBytes(StandardCharsets.UTF_8));
        return response;
    }

    @PostMapping("/guarded")
    @Idempotent(scope = "getHeader('Authorization')", transaction = true)
    public Map<String, Integer> createGuarded(@RequestBody Map<String, String> body) {
        return insertOrder(body);
    }

    private Map<String, Integer> insertOrder(Map<String, String> body) {
        Purchase purchase = new Purchase();
        purchase.orderId = body.get("order_id");
        entities.persist(purchase);
        return Map.of("id", purchase.id);
    }
}
