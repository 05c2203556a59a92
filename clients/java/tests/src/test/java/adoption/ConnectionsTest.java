package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import adoption.Scripted.Layer;
import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.spring.GuardTemplate;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.web.context.WebApplicationContext;

/** Tests connections that the driver or the application sets up in an unusual way. Each pool has one connection. */
class ConnectionsTest {
    private static final List<Layer> WITHOUT_JPA = List.of(Layer.FILTER, Layer.JDBC, Layer.MYBATIS);

    @ParameterizedTest
    @ValueSource(strings = {"TRANSACTION_READ_COMMITTED", "TRANSACTION_REPEATABLE_READ"})
    void withTheSavepointsOfAutosave(String level) {
        Database database = Database.createWithGuard();
        try (HikariDataSource pool = database.newPool()) {
            pool.setJdbcUrl(database.url() + "?autosave=always&cleanupSavepoints=true");
            pool.setTransactionIsolation(level);
            prepare(pool).run(context -> {
                Logs.take();
                for (Layer layer : WITHOUT_JPA) {
                    checkResults(context, layer, null, database);
                }
                assertThat(Logs.take()).isEmpty();
                database.awaitConnections(1);
            });
        }
    }

    /** The application's account has no rights until its DataSource sets a role for the transaction. */
    @ParameterizedTest
    @ValueSource(strings = {"TRANSACTION_READ_COMMITTED", "TRANSACTION_REPEATABLE_READ"})
    void withARoleForEachTransaction(String level) {
        Database database = Database.createWithGuard();
        database.jdbc().execute("""
            CREATE ROLE %1$s_clerk; CREATE ROLE %1$s_login LOGIN NOINHERIT PASSWORD 'secret' IN ROLE %1$s_clerk;
            GRANT ALL ON orders TO %1$s_clerk; GRANT USAGE ON SCHEMA guard TO %1$s_clerk; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA guard TO %1$s_clerk
            """.formatted(database.name()));
        try (HikariDataSource pool = database.newPool()) {
            pool.setUsername(database.name() + "_login");
            pool.setPassword("secret");
            pool.setAutoCommit(false);
            pool.setTransactionIsolation(level);
            prepare(runAtCheckout(pool, "SET LOCAL ROLE " + database.name() + "_clerk")).withPropertyValues(database.listProperties("payonce")).run(context -> {
                for (Layer layer : WITHOUT_JPA) {
                    checkResults(context, layer, database.source(), database);
                }
            });
        }
    }

    /**
     * Tests the only situation in which the guard claims the key with a lock instead of a row. The DataSource runs a
     * query at REPEATABLE READ when it hands out a connection. That query takes the snapshot, so the transaction would
     * not see a row committed afterwards. The guard cannot restart the transaction either: with Spring's open-in-view,
     * the rollback would detach the request's entities.
     */
    @Test
    void withAnOpenSnapshotInView() {
        Database database = Database.createWithGuard();
        try (HikariDataSource pool = database.newPool()) {
            pool.setAutoCommit(false);
            pool.setTransactionIsolation("TRANSACTION_REPEATABLE_READ");
            prepare(runAtCheckout(pool, "SELECT set_config('shop.tenant', 'acme', true)")).withPropertyValues("spring.autoconfigure.exclude=").run(context -> {
                checkResults(context, Layer.JPA, null, database);
                Scripted route = context.getBean(Scripted.class);
                pool.setMaximumPoolSize(2);
                List<String> seen = new ArrayList<>();
                route.use(context, Layer.JPA, null, (sql, claim) -> {
                    seen.addAll(List.of(sql.read("SELECT current_setting('shop.tenant')"), "keys " + database.count("guard.idempotency_keys"),
                        route.sendInBackground("k").join()));
                    return 201;
                });
                assertThat(route.send("k", "{}")).isEqualTo("201");
                assertThat(seen).containsExactly("acme", "keys 0", "409 key_in_progress");
            });
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void withASlowProviderThatFillsThePool(boolean hasJpa) {
        Database database = Database.createWithGuard();
        try (HikariDataSource pool = database.newPool()) {
            pool.setConnectionTimeout(1000);
            (hasJpa ? prepare(pool).withPropertyValues("spring.autoconfigure.exclude=") : prepare(pool)).run(context -> {
                Scripted route = context.getBean(Scripted.class);
                for (Layer layer : hasJpa ? List.of(Layer.JPA) : WITHOUT_JPA) {
                    List<String> seen = new ArrayList<>();
                    route.use(context, layer, null, (sql, claim) -> {
                        seen.add(claim.key.startsWith("slow") ? route.sendInBackground("late" + layer).join() : "charged");
                        sql.run(ClaimTest.INSERT);
                        return 201;
                    });
                    assertThat(List.of(route.send("slow" + layer, "{}"), route.send("late" + layer, "{}"))).containsOnly("201");
                    assertThat(seen).containsExactly("503 server_busy", "charged");
                }
            });
        }
    }

    @Test
    void keepsTheKeysOfAnotherDatabaseThanTheTests() {
        Database real = Database.createWithGuard();
        real.jdbc().execute("SELECT guard.once('events', '1')");
        prepare(Database.createWithGuard().source()).withPropertyValues(real.listProperties("payonce")).run(context ->
            assertThatThrownBy(() -> ReflectionTestUtils.invokeMethod(context.getBean(GuardTemplate.class), "resetKeys"))
                .hasMessageContaining("payonce.url is not the database of the test's DataSource"));
        assertThat(real.count("guard.idempotency_keys")).isOne();
    }

    /** Checks three requests, each sent twice: one that succeeds, one that is declined and one that fails with 500. */
    private static void checkResults(WebApplicationContext context, Layer layer, DataSource claims, Database database) throws Exception {
        AtomicInteger runs = new AtomicInteger();
        Scripted route = context.getBean(Scripted.class).use(context, layer, claims, (sql, claim) -> {
            runs.incrementAndGet();
            sql.run(ClaimTest.INSERT);
            return Integer.parseInt(claim.key);
        });
        List<String> results = new ArrayList<>();
        for (String status : List.of("201", "201", "402", "402", "500", "500")) {
            results.add(route.send(status, "{}"));
        }
        assertThat(results).as(layer.name()).containsExactly("201", "201 replay", "402", "402 replay", "500", "500");
        int locks = database.count("pg_locks JOIN pg_database AS d ON d.oid = database"
            + " WHERE locktype = 'advisory' AND datname = current_database()");
        assertThat(List.of(runs.get(), database.count("orders"), locks)).containsExactly(4, 1, 0);
        database.jdbc().execute("DELETE FROM orders; DELETE FROM guard.idempotency_keys");
    }

    private static WebApplicationContextRunner prepare(DataSource source) {
        return Application.prepare(OrdersInMemory.class).withUserConfiguration(Scripted.class).withBean(DataSource.class, () -> source);
    }

    private static DataSource runAtCheckout(DataSource pool, String sql) {
        return new DelegatingDataSource(pool) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection db = super.getConnection();
                try (Statement statement = db.createStatement()) {
                    statement.execute(sql);
                }
                return db;
            }
        };
    }
}
