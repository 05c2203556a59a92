package adoption;

import static adoption.Application.ONE_CONNECTION;
import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;

/**
 * Tests that tenants never get each other's responses. The tenants acme and globex each have a user named admin, and
 * both users send the same keys and bodies.
 */
class TenantsTest {
    private static final List<String> TRANSACTIONAL = List.of("/orders", "/orders/durable", "/orders/recovering");
    private static final List<String> DOCUMENTED = List.of("/tenant/orders", "/tenant/orders/durable", "/tenant/charges");

    static Database createSchemas() {
        Database database = Database.createWithGuard();
        for (String tenant : List.of("acme", "globex")) {
            database.jdbc().execute("CREATE SCHEMA " + tenant + " " + Database.ORDERS);
        }
        return database;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void withADataSourceThatSetsTheSchema(boolean autoCommit) {
        Database database = createSchemas();
        try (HikariDataSource pool = database.newPool()) {
            pool.setAutoCommit(autoCommit);
            pool.setTransactionIsolation("TRANSACTION_REPEATABLE_READ");
            Application.prepare(OrdersInTable.class).withBean(DataSource.class, () -> new SchemaSetter(pool))
                .run(context -> checkSchemas(new Client(context), database, autoCommit ? DOCUMENTED : DOCUMENTED.subList(0, 2)));
        }
    }

    @Test
    void withHibernate() {
        Database database = createSchemas();
        prepareHibernate(database, null).run(context -> {
            assertThat(Logs.take()).contains("Hibernate's multi-tenancy", "#createDurably(").doesNotContain("ForTenant");
            checkSchemas(new Client(context), database, DOCUMENTED);
            assertThat(Logs.take()).doesNotContain("has one part");

            // /rename loads and changes an entity before the claim. With Spring's open-in-view, that entity stays in
            // the Hibernate session while the guard queries the tenant's schema. The guard's query must neither detach
            // the entity nor flush its change.
            Client client = new Client(context).as("acme");
            client.expect("/rename?to=decline", "rename-1", "", "402");
            assertThat(database.count("acme.orders WHERE item = 'decline'")).isZero();
            client.expect("/rename?to=renamed", "rename-2", "", "200");
            assertThat(database.count("acme.orders WHERE item = 'renamed'")).isOne();
        });
    }

    @Test
    void needsAScopeWithHibernate() {
        prepareHibernate(createSchemas(), null).withUserConfiguration(Scripted.class).run(context ->
            assertThat(context).getFailure().hasMessageContainingAll("adoption.Scripted#", "set scope = "));
    }

    @Test
    void refusesAnotherDatabaseBehindHibernate() {
        Database database = createSchemas();
        Database other = createSchemas();
        prepareHibernate(database, other).run(context -> {
            for (String path : TRANSACTIONAL) {
                new Client(context).as("acme").expect(path, path, "tea", "201");
                new Client(context).as("globex").expect(path, path, "tea", "500 internal_error");
                assertThat(Logs.take()).contains("in another database than the guard's pool");
            }
            assertThat(other.count("globex.orders")).isZero();
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void withADatabaseForEachTenant(boolean hasDefault) {
        Map<String, Database> databases = Map.of("acme", Database.createWithGuard(), "globex", Database.createWithGuard());
        try (HikariDataSource acme = databases.get("acme").newPool(); HikariDataSource globex = databases.get("globex").newPool()) {
            Application.prepare(OrdersInTable.class, ONE_CONNECTION).withBean(DataSource.class, () -> route(acme, globex, hasDefault)).run(context -> {
                assertThat(Logs.take()).contains("uses a routing DataSource");
                for (String tenant : databases.keySet()) {
                    Client client = new Client(context).as(tenant);
                    for (String path : List.of("/orders", "/orders/durable", "/charges")) {
                        assertThat(client.expect(path, path, "tea", "201", "201 replay")).startsWith(tenant);
                        client.expect(path, "declined" + path, "decline", "402", "402 replay");
                    }
                    assertThat(databases.get(tenant).count("orders WHERE item = 'tea'")).isEqualTo(3);
                    assertThat(databases.get(tenant).count("guard.idempotency_keys")).isEqualTo(6);
                }
            });
        }
        databases.values().forEach(database -> database.awaitConnections(0));
    }

    @Test
    void refusesRoutingToOtherPools() {
        Database first = Database.createWithGuard();
        Database second = Database.createWithGuard();
        WebApplicationContextRunner application = Application.prepare(OrdersInTable.class)
            .withBean(DataSource.class, () -> route(first.source(), second.source(), true));
        application.run(context -> assertThat(context).getFailure().hasMessageContaining("routing DataSource is not HikariCP"));
        application.withPropertyValues(first.listProperties("payonce")).run(context -> {
            new Client(context).as("acme").expect("/orders", "k", "tea", "201", "201 replay");
            new Client(context).as("globex").expect("/orders/durable", "k", "tea", "500 internal_error");
            assertThat(Logs.take()).contains("in another database than the guard's pool");
        });
    }

    private static void checkSchemas(Client client, Database database, List<String> documented) throws Exception {
        for (String path : TRANSACTIONAL) {
            for (String[] order : new String[][] {{"tea", "201"}, {"decline", "402"}}) {
                String key = order[0] + path;
                client.as("acme").expect(path, key, order[0], order[1]);
                assertThat(client.as("globex").expect(path, key, order[0], "422 key_reused")).doesNotContain("acme");
                assertThat(Logs.take()).contains("add the tenant to the route's scope");
                assertThat(client.as("acme").expect(path, key, order[0], order[1] + " replay")).startsWith("acme");
            }
        }
        for (String path : documented) {
            for (String tenant : List.of("acme", "globex")) {
                assertThat(client.as(tenant).expect(path, path, "tea", "201", "201 replay")).startsWith(tenant);
            }
        }
        assertThat(List.of(database.count("acme.orders"), database.count("globex.orders"), database.count("orders")))
            .containsExactly(TRANSACTIONAL.size() + documented.size(), documented.size(), 0);
    }

    static WebApplicationContextRunner prepareHibernate(Database database, Database ofGlobex) {
        return Application.prepare(HibernateTenants.class, database.listProperties("spring.datasource"))
            .withBean(HibernateTenants.OtherDatabase.class, () -> new HibernateTenants.OtherDatabase(ofGlobex == null ? null : ofGlobex.source()))
            .withPropertyValues("spring.autoconfigure.exclude=", "spring.datasource.hikari.maximum-pool-size=1");
    }

    private static DataSource route(DataSource acme, DataSource globex, boolean hasDefault) {
        AbstractRoutingDataSource routing = new AbstractRoutingDataSource() {
            @Override
            protected Object determineCurrentLookupKey() {
                return Tenant.find();
            }
        };
        routing.setTargetDataSources(Map.of("acme", acme, "globex", globex));
        if (hasDefault) {
            routing.setDefaultTargetDataSource(acme);
        }
        return routing;
    }

    static class SchemaSetter extends DelegatingDataSource {
        SchemaSetter(DataSource target) {
            super(target);
        }

        @Override
        public Connection getConnection() throws SQLException {
            Connection db = super.getConnection();
            db.setSchema(Objects.requireNonNullElse(Tenant.find(), "public"));
            return db;
        }
    }
}
