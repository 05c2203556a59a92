package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Guard;
import io.github.payonce.guard.GuardSql;
import io.github.payonce.spring.GuardTemplate;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import liquibase.Liquibase;
import liquibase.Scope;
import liquibase.changelog.FastCheckService;
import liquibase.database.jvm.JdbcConnection;
import liquibase.resource.DirectoryResourceAccessor;
import org.awaitility.Awaitility;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.configuration.FluentConfiguration;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Tests the documented ways to install the guard's SQL. */
class InstallTest {
    /** Leaves out the stubs that an upgrade keeps for calls that are still running. */
    private static final String FUNCTIONS = "SELECT proname || md5(prosrc) FROM pg_proc"
        + " WHERE pronamespace = to_regnamespace('guard') AND prosrc NOT LIKE '%this function is gone%' ORDER BY 1";

    @BeforeAll
    static void copyRecipes() {
        Manual.compile("V2__Install_payonce", Manual.readBlock("docs/setup.md", "BaseJavaMigration"));
        Manual.writeResource("changelog.yaml", Manual.readBlock("docs/setup.md", "databaseChangeLog"));
        Manual.writeResource("install.properties", Manual.readBlock("docs/setup.md", "initialize-schema"));
    }

    /** The transaction never commits, because the server's other databases need the role that it hides. */
    @Test
    void installsForAnOwnerWhoCannotCreateRoles() throws SQLException {
        Database database = Database.createWithGuard();
        try (Connection db = database.source().getConnection()) {
            db.setAutoCommit(false);
            db.createStatement().execute("""
                ALTER ROLE payonce_app RENAME TO %1$s_former; CREATE ROLE %1$s_owner;
                ALTER DATABASE %1$s OWNER TO %1$s_owner; SET SESSION AUTHORIZATION %1$s_owner
                """.formatted(database.name()));
            DataSource owner = new SingleConnectionDataSource(db, true);
            GuardSql.install(db, "keys");
            assertThatThrownBy(() -> GuardSql.install(db, "a; b")).hasMessageContaining("invalid schema");
            assertThat(new Guard(owner, "keys").once(db, "events", "1", Duration.ofDays(1))).isTrue();
            GuardSql.checkVersion(owner, "keys");
        }
    }

    @Test
    void tellsAMemberWithoutAccessTheStep() throws SQLException {
        try (Connection db = Database.createEmpty().source().getConnection()) {
            GuardSql.install(db, "guard");
            db.createStatement().execute("SET ROLE payonce_app");
            assertThatThrownBy(() -> GuardSql.checkVersion(new SingleConnectionDataSource(db, true), "guard"))
                .hasMessageContaining("SELECT guard.grant_access('ROLE')");
        }
    }

    @Test
    void grantsAccessOnlyToANamedRole() {
        Database database = Database.createEmpty();
        String role = database.name() + "_service";
        database.jdbc().execute("CREATE ROLE " + role);
        Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource"))
            .withPropertyValues("payonce.initialize-schema=true", "payonce.schema=keys", "payonce.role=" + role)
            .run(context -> assertThat(context).hasNotFailed());
        assertThat(database.jdbc().queryForList("SELECT grantee::regrole::text FROM pg_namespace, aclexplode(nspacl)"
            + " WHERE nspname = 'keys' AND grantee <> nspowner", String.class)).containsExactly(role);
        assertThatThrownBy(() -> GuardSql.readScript("guard", "o'brien")).hasMessageContaining("invalid role");
    }

    @Test
    void leavesANewerVersionInPlace() throws SQLException {
        Database database = Database.createWithGuard();
        database.jdbc().execute("CREATE OR REPLACE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT 999'");
        try (Connection db = database.source().getConnection()) {
            GuardSql.install(db, "guard");
        }
        assertThat(database.jdbc().queryForObject("SELECT guard.version()", Integer.class)).isEqualTo(999);
    }

    @Test
    void warnsOfExpiredKeysUntilTheReadmePurgesThem() throws Exception {
        Database database = Database.createWithGuard();
        database.jdbc().execute("SELECT guard.once('old', n::text) FROM generate_series(1, 2100) AS n");
        database.passTime("1200 days");
        database.jdbc().execute("SELECT guard.once('new', '1')");
        WebApplicationContextRunner application =
            Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource"));
        application.run(context -> assertThat(Logs.take()).contains("Nothing has purged"));
        Manual.compile("Purge", Manual.readBlock("README.md", "record Purge"));
        application.withBean(Class.forName("shop.Purge")).run(context -> Awaitility.await()
            .atMost(Duration.ofMinutes(1)).until(() -> database.count("guard.idempotency_keys") == 1));
        assertThat(GuardSql.checkInstallation(database.source(), "guard")).noneMatch(text -> text.contains("purged"));
    }

    @Test
    void migratesWithFlyway(@TempDir Path later) throws Exception {
        Database database = Database.createEmpty();
        FluentConfiguration flyway = Flyway.configure().dataSource(database.source()).locations("classpath:db/migration", "filesystem:" + later);
        assertThat(flyway.load().migrate().migrationsExecuted).isOne();
        assertThat(flyway.load().migrate().migrationsExecuted).isZero();
        assertInstalled(database);
        Files.writeString(later.resolve("V3__Add_orders.sql"), Database.ORDERS);
        assertThat(flyway.load().migrate().migrationsExecuted).isOne();
        assertThat(database.count("public.orders")).isZero();
        Files.writeString(later.resolve("V4__Remove_payonce.sql"), "DROP SCHEMA IF EXISTS guard CASCADE");
        flyway.load().migrate();
        assertThat(database.jdbc().queryForList(FUNCTIONS)).isEmpty();
        assertThat(flyway.dataSource("jdbc:h2:mem:flyway", "", "").load().migrate().migrationsExecuted).isEqualTo(3);
    }

    @Test
    void migratesWithLiquibase(@TempDir Path folder) throws Exception {
        Database database = Database.createEmpty();
        String recipe = new ClassPathResource("changelog.yaml").getContentAsString(StandardCharsets.UTF_8);
        Path script = Files.createDirectories(folder.resolve("META-INF/payonce")).resolve("guard.sql");
        Files.writeString(folder.resolve("changelog.yaml"), recipe);
        Files.writeString(script, Database.readReleasedScript());
        runLiquibase(database.source(), folder, 0);
        Files.writeString(script, GuardSql.readScript("guard"));
        runLiquibase(database.source(), folder, 0);
        assertThatThrownBy(() -> GuardSql.checkVersion(database.source(), "guard")).hasMessageContaining("add a new migration");
        Files.writeString(folder.resolve("changelog.yaml"), recipe + recipe.substring(recipe.indexOf('\n'))
            .replace("install-payonce", "upgrade-payonce").replaceAll("rollback: .*", "rollback: empty"));
        runLiquibase(database.source(), folder, 0);
        runLiquibase(database.source(), folder, 1);
        assertInstalled(database);
        runLiquibase(database.source(), folder, 1);
        assertThat(database.jdbc().queryForList(FUNCTIONS)).isEmpty();
        runLiquibase(new DriverManagerDataSource("jdbc:h2:mem:liquibase"), folder, 0);
    }

    @Test
    void runsTheNextChangeSetAfterLiquibasesRecipe(@TempDir Path folder) throws Exception {
        Database database = Database.createEmpty();
        Files.writeString(Files.createDirectories(folder.resolve("META-INF/payonce")).resolve("guard.sql"),
            GuardSql.readScript("guard"));
        Files.writeString(folder.resolve("changelog.yaml"), Manual.readBlock("docs/setup.md", "databaseChangeLog")
            + "  - changeSet: {id: orders, author: shop, changes: [{sql: {sql: '" + Database.ORDERS + "'}}]}");
        runLiquibase(database.source(), folder, 0);
        assertThat(database.count("public.orders") + database.count("guard.idempotency_keys")).isZero();
    }

    @Test
    void isInstalledBeforeTheCheckAtStartup() throws Exception {
        List<String> setting = new ClassPathResource("install.properties").getContentAsString(StandardCharsets.UTF_8).lines().toList();
        List<String> liquibase = List.of("spring.liquibase.enabled=true", "spring.liquibase.change-log=classpath:changelog.yaml");
        for (List<String> tool : List.of(setting, liquibase, List.of("spring.flyway.enabled=true"))) {
            Database database = Database.createEmpty();
            for (int start = 0; start < (tool == setting ? 2 : 1); start++) {
                Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource")).withPropertyValues(tool.toArray(String[]::new))
                    .run(context -> {
                        new Client(context).expect("/orders", UUID.randomUUID().toString(), "tea", "201", "201 replay");
                        assertThat(Logs.take()).doesNotContain("guard's SQL");
                    });
            }
        }
    }

    @Test
    void namesBothVersionsAndRecoversWithoutARestart() {
        Database database = Database.createEmpty();
        Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource"))
            .withPropertyValues("spring.datasource.hikari.maximum-pool-size=1").run(context -> {
                Client client = new Client(context);
                GuardTemplate guard = context.getBean(GuardTemplate.class);
                assertThat(Logs.take()).containsPattern("schema guard does not have the guard's SQL, and this package needs version \\d+");
                database.awaitConnections(1);
                client.expect("/orders", "k", "tea", "500 internal_error");
                assertThat(Logs.take()).contains("does not have the guard's SQL");

                database.jdbc().execute(Database.readReleasedScript());
                String old = "has version " + database.jdbc().queryForObject("SELECT guard.version()", Integer.class) + " of the guard's SQL";
                assertThatThrownBy(guard::checkVersion).hasMessageContaining(old);
                for (String path : List.of("/orders", "/charges")) {
                    client.expect(path, "k", "tea", "500 internal_error");
                    assertThat(Logs.take()).contains(old);
                }

                database.jdbc().execute(GuardSql.readScript("guard"));
                guard.checkVersion();
                client.expect("/charges", "k", "tea", "201");
                guard.destroy(); // The context closes it a second time.
            });
        Database.admin().jdbc().execute("DROP DATABASE " + database.name());
    }

    @Test
    void startsBeforeItsDatabase() {
        Database later = Database.reserveName();
        Application.prepare(OrdersInMemory.class, later.listProperties("spring.datasource")).run(context -> {
            assertThat(Logs.take()).contains("could not check the version");
            Database.admin().jdbc().execute("CREATE DATABASE " + later.name());
            later.jdbc().execute(GuardSql.readScript("guard"));
            new Client(context).expect("/charges", "k", "tea", "201");
        });
    }

    @Test
    void waitsForASleepingDatabase() {
        try (HikariDataSource pool = new HikariDataSource()) {
            AtomicBoolean asleep = new AtomicBoolean();
            pool.setMaximumPoolSize(1);
            pool.setDataSource(new DelegatingDataSource(Database.createWithGuard().source()) {
                @Override
                public Connection getConnection() throws SQLException {
                    LockSupport.parkNanos(asleep.get() ? Guard.CLAIM_TIMEOUT.plusMillis(500).toNanos() : 0);
                    return super.getConnection();
                }
            });
            WebApplicationContextRunner application = Application.prepare(OrdersInMemory.class).withBean(DataSource.class, () -> pool);
            application.withPropertyValues("payonce.claim-timeout=1m").run(context -> {
                asleep.set(true);
                new Client(context).expect("/charges", "k", "tea", "201");
            });
            application.withPropertyValues("payonce.claim-timeout=0").run(context -> assertThat(context).getFailure().rootCause()
                .hasMessageContaining("payonce.claim-timeout"));
        }
    }

    private static void assertInstalled(Database database) {
        assertThat(database.jdbc().queryForList(FUNCTIONS)).isNotEmpty().isEqualTo(Database.createWithGuard().jdbc().queryForList(FUNCTIONS));
    }

    /** Rolls back the given number of change sets or, if that number is zero, applies the change log. */
    private static void runLiquibase(DataSource database, Path folder, int rollbacks) throws Exception {
        // Clear Liquibase's cache. It assumes that a change log never changes within one process, but this test edits
        // it.
        Scope.getCurrentScope().getSingleton(FastCheckService.class).clearCache();
        try (Liquibase liquibase = new Liquibase("changelog.yaml", new DirectoryResourceAccessor(folder), new JdbcConnection(database.getConnection()))) {
            if (rollbacks == 0) {
                liquibase.update("");
            } else {
                liquibase.rollback(rollbacks, "");
            }
        }
    }
}
