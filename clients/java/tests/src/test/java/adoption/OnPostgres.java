package adoption;

import org.junit.jupiter.api.BeforeEach;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.web.context.WebApplicationContext;

/** The base class of tests that share one application on PostgreSQL. The application's pool has one connection. */
@SpringBootTest(classes = Application.class, properties = {"spring.datasource.hikari.maximum-pool-size=1", "springdoc.api-docs.enabled=true"})
@Import({OrdersController.class, OrdersInTable.class, Cors.class, OpenApiTest.Documented.class})
abstract class OnPostgres {
    static final Database DATABASE = Database.createWithGuard();

    @Autowired
    JdbcTemplate jdbc;
    Client client;

    @DynamicPropertySource
    static void configure(DynamicPropertyRegistry properties) {
        properties.add("spring.datasource.url", DATABASE::url);
        properties.add("spring.datasource.username", Database::user);
        properties.add("spring.datasource.password", Database::password);
    }

    @BeforeEach
    void connect(@Autowired WebApplicationContext context) {
        client = new Client(context);
    }

    int countOrders(String item) {
        return jdbc.queryForObject("SELECT count(*) FROM orders WHERE item = ?", Integer.class, item);
    }
}
