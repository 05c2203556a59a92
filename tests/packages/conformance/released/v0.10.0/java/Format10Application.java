package shop;

import io.github.payonce.guard.Guard;
import io.github.payonce.guard.Hosts;
import io.github.payonce.spring.Idempotent;
import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Properties;
import javax.sql.DataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** Uses what 0.10.0 added: several hosts, and a callback for a read-only one. Do not adapt it to later versions. */
@SpringBootApplication(proxyBeanMethods = false,
    excludeName = "org.springframework.boot.autoconfigure.security.servlet.SecurityAutoConfiguration")
@RestController
public class Format10Application {
    private final JdbcTemplate jdbc;

    Format10Application(JdbcTemplate jdbc, DataSource pool) throws SQLException {
        this.jdbc = jdbc;
        URI failover = URI.create(System.getenv("FAILOVER_URL"));
        String[] authority = failover.getAuthority().split("@");
        String[] login = authority[0].split(":");
        String url = "jdbc:postgresql://" + authority[1] + failover.getPath() + "?targetServerType=primary";
        Properties settings = new Properties();
        settings.setProperty("user", login[0]);
        settings.setProperty("password", login[1]);
        Guard guard = new Guard(pool, "guard", Duration.ofSeconds(30), () -> System.err.println("read-only"));
        try (Connection primary = Hosts.connect(url, settings, given -> DriverManager.getConnection(url, given))) {
            primary.setAutoCommit(false);
            guard.once(primary, "shop", "started", Duration.ofDays(1));
            primary.commit();
        }
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Format10Application.class, arguments);
    }

    @PostMapping("/orders")
    @ResponseStatus(HttpStatus.CREATED)
    @Idempotent(scope = "'shop'", transaction = true)
    public String createOrder(@RequestHeader("X-Order") String order) {
        jdbc.update("INSERT INTO orders VALUES (?)", order);
        return order;
    }
}
