package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.Result;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.WithStandInClaim;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.ConfigDataApplicationContextInitializer;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.context.WebApplicationContext;

class StandInTest {
    private static final String NO_DATA_SOURCE = "spring.autoconfigure.exclude=org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration,"
        + "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration";

    @ParameterizedTest
    @CsvSource({"h2, H2", "hsqldb, HSQL Database Engine"})
    void runsOnAnotherDatabase(String driver, String product) {
        Application.prepare(OrdersInTable.class, "spring.datasource.url=jdbc:" + driver + ":mem:shop").run(context -> {
            String message = "needs PostgreSQL, but the database is " + product;
            assertThat(Logs.take()).contains(message);
            JdbcTemplate jdbc = context.getBean(JdbcTemplate.class);
            jdbc.execute(Database.ORDERS);
            Client client = new Client(context);
            OrdersController controller = context.getBean(OrdersController.class);
            Client standalone = new Client(MockMvcBuilders.standaloneSetup(controller).build(), null);
            for (String path : List.of("/orders", "/orders/durable", "/charges")) {
                client.expect(path, "k", "tea", "500 internal_error");
                assertThat(Logs.take()).contains(message);
            }
            assertThatThrownBy(context.getBean(GuardTemplate.class)::checkVersion).hasMessageContaining(message);
            assertThatThrownBy(() -> controller.addWithoutClaim(null)).hasMessageContaining("called directly").hasMessageContaining("@WithStandInClaim");
            assertThatThrownBy(() -> standalone.expect("/orders", "k", "tea", "500")).rootCause().hasMessageContaining("@WithStandInClaim");

            GuardTesting.StandIn standIn = GuardTesting.startStandIn();
            try (standIn) {
                checkTransactions(client, jdbc);
                checkTransactions(standalone, jdbc);
                controller.create(new OrdersController.Order("direct", null), null);
                controller.create(new OrdersController.Order("decline", null), null);
                assertThat(controller.create(new OrdersController.Order("release", null), GuardTesting.newClaim("own")).getBody()).contains(" own ");
                assertThat(jdbc.queryForList("SELECT item FROM orders", String.class)).containsExactly("direct");
                assertThat(controller.receive(null)).isTrue();
            }
            client.expect("/orders", null, "tea", "400 idempotency_key_missing");
        });
    }

    @Test
    @WithStandInClaim
    void runsWithoutADataSource() {
        Application.prepare(OrdersInMemory.class, NO_DATA_SOURCE).run(context -> {
            assertThat(context).doesNotHaveBean(DataSource.class);
            new Client(context).expect("/tenant/orders", "k", "tea", "201", "201");
            assertThat(context.getBean(OrdersInMemory.class).items).hasSize(2);
        });
    }

    @Test
    @WithStandInClaim
    void reportsABrokenScope() {
        new WebApplicationContextRunner().withInitializer(new ConfigDataApplicationContextInitializer()).withPropertyValues(NO_DATA_SOURCE)
            .withUserConfiguration(WithoutTenants.class, OrdersController.class, OrdersInMemory.class).run(context -> {
                new Client(context).expect("/tenant/orders", "k", "tea", "201");
                assertThat(Logs.take()).contains("the route's scope failed", "tenants");
            });
    }

    @EnableAutoConfiguration
    static class WithoutTenants { }

    @Test
    void namesAMissingDataSource() {
        Application.prepare(OrdersInMemory.class, NO_DATA_SOURCE).run(context -> {
            assertThat(Logs.take()).contains("has no DataSource");
            new Client(context).expect("/orders", "k", "tea", "500 internal_error");
            assertThat(Logs.take()).contains("has no DataSource");
            assertThat(context.getBean(OrdersInMemory.class).items).isEmpty();
        });
    }

    @Test
    @WithStandInClaim
    void servesAControllerThatIsNoBean() throws Exception {
        OrdersController controller = new OrdersController(new OrdersInMemory(), null);
        new Client(MockMvcBuilders.standaloneSetup(controller).build(), null).expect("/orders", null, "tea", "201");
        Claim claim = GuardTesting.newClaim("k");
        controller.create(new OrdersController.Order("release", null), claim);
        assertThat(GuardTesting.readDeclaredResult(claim)).isEqualTo(Result.NO_EFFECT);
    }

    private static void checkTransactions(Client client, JdbcTemplate jdbc) throws Exception {
        for (String path : List.of("/orders", "/orders/durable")) {
            assertThat(client.expect(path, "k", "tea", "201", "201")).startsWith("null k ");
            client.expect(path, null, "tea", "201");
            client.expect(path, "k", "decline", "402");
            client.expect(path, "k", "release", "201");
            client.expect(path, "k", "throw", "502");
            assertThat(jdbc.queryForList("SELECT item FROM orders", String.class)).containsExactly("tea", "tea", "tea");
            jdbc.update("DELETE FROM orders");
        }
    }

    /** Runs inside a transactional test, on an embedded database whose DataSource is not HikariCP. */
    @Nested
    @Transactional
    @WithStandInClaim
    @SpringBootTest(classes = Application.class, properties = {"spring.datasource.url=jdbc:hsqldb:mem:rollback",
        "spring.datasource.type=org.springframework.jdbc.datasource.SimpleDriverDataSource"})
    @Import({OrdersController.class, OrdersInTable.class})
    class InATransaction {
        @BeforeAll
        static void createTable(@Autowired JdbcTemplate jdbc) {
            jdbc.execute(Database.ORDERS);
        }

        @Test
        void rollsBackWithTheTest(@Autowired WebApplicationContext context, @Autowired JdbcTemplate jdbc) throws Exception {
            Client client = new Client(context);
            checkTransactions(client, jdbc);
            client.expect("/orders", null, "tea", "201");
            TestTransaction.end();
            assertThat(jdbc.queryForList("SELECT item FROM orders")).isEmpty();
        }
    }
}
