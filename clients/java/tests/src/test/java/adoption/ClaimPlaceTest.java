package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Claim;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.Idempotent;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.io.IOException;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import javax.sql.DataSource;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.dao.DataAccessException;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.WebApplicationContext;

/**
 * Tests which connection commits the safe checkout's claim. On each of them, another session must see the claim and its
 * note before the handler runs. The application's pool has one connection.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ClaimPlaceTest {
    private static final String HERE = "a note from the handler's connection";
    private static final String APART = "a note from another connection";
    private static final Database DATABASE = Database.createWithGuard();
    private static final String GUEST = DATABASE.name() + "_guest";
    private static final List<String> SEEN = new ArrayList<>();
    private static int status;
    private static String firstStatement;
    private static String role;

    private Relay relay;
    private WebApplicationContext context;
    private JdbcTemplate jdbc;

    @BeforeAll
    void start() throws IOException {
        System.setProperty("com.zaxxer.hikari.aliveBypassWindowMs", "3600000"); // A pool's ping is a round trip too.
        relay = new Relay();
        DATABASE.jdbc().execute("""
            ALTER DATABASE %s SET synchronous_commit = on;
            CREATE ROLE %s; GRANT ALL ON orders TO %2$s; INSERT INTO orders VALUES (0, 'loaded');
            CREATE SCHEMA acme; CREATE TABLE claims (key text, pid int, synchronous_commit text);
            CREATE FUNCTION log_claim() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
                INSERT INTO public.claims VALUES (NEW.key, pg_backend_pid(), current_setting('synchronous_commit'));
                RETURN NEW;
            END $$;
            CREATE CONSTRAINT TRIGGER log_claim AFTER INSERT ON guard.idempotency_keys INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION log_claim()
            """.formatted(DATABASE.name(), GUEST));
    }

    @BeforeEach
    void reset() {
        status = 201;
        firstStatement = "";
        SEEN.clear();
    }

    @AfterAll
    void stop() throws IOException {
        System.clearProperty("com.zaxxer.hikari.aliveBypassWindowMs");
        relay.close();
    }

    @Test
    void withJdbc() {
        run(prepare(), () -> {
            assertThat(countExtraTrips(false)).isEqualTo(2);
            assertThat(checkOut("/checkout/durable", false)).isEqualTo(APART);
            assertThat(checkOut("/checkout/serializable", false)).isEqualTo(APART);
            assertThat(checkOut("/checkout", false)).isEqualTo(HERE);
        });
    }

    /** One application serves all of these checks, because starting Hibernate is slow. */
    @Test
    void withJpa() {
        run(prepareJpa(), () -> {
            assertThat(List.of(countExtraTrips(false), countExtraTrips(true))).containsExactly(2, 3);
            assertThat(checkOut("/checkout/waiting", true)).isEqualTo(APART);
            for (boolean inView : List.of(false, true)) {
                checkFailures(inView);
                checkLockedKey(inView);
                checkLostReply(inView);
                checkUnsuitable(inView, "SET ROLE " + GUEST, "SET LOCAL ROLE NONE");
                checkUnsuitable(inView, "SET default_transaction_isolation = 'repeatable read'", "");
                checkUnsuitable(inView, "SET synchronous_commit = local", "");
                checkReadOnly(inView);
            }
        });
    }

    private void checkFailures(boolean inView) throws Exception {
        String key = "failing" + inView;
        status = 500;
        assertThat(send("/checkout", key, inView)).isEqualTo("500");
        assertThat(DATABASE.count("guard.idempotency_keys WHERE note IS NOT NULL AND key = '" + key + "'")).isOne();
        status = 201;
        assertThat(send("/checkout", key, inView)).isEqualTo("201");
        assertThat(takeSeen()).containsExactly(HERE, HERE + ", recovered");
        assertThat(countOrders(key)).isOne();
    }

    private void checkLockedKey(boolean inView) throws Exception {
        String key = "locked" + inView;
        try (Connection other = DATABASE.source().getConnection()) {
            other.setAutoCommit(false);
            other.createStatement().execute("SELECT guard.open_request('admin', '" + key + "', 'POST /', sha256(''))");
            assertThat(send("/checkout", key, inView)).isEqualTo("409 key_in_progress");
        }
        assertThat(takeSeen()).isEmpty();
        assertThat(checkOut("/checkout", inView)).isEqualTo(HERE);
    }

    /** The claim commits, and is then cancelled. An open-in-view session cannot replace its connection to try again. */
    private void checkLostReply(boolean inView) throws Exception {
        String key = "lost" + inView;
        relay.loseReplyTo(key);
        assertThat(send("/checkout", key, inView))
            .isEqualTo(inView ? "503 database_unavailable" : "409 key_in_progress");
        assertThat(DATABASE.count("claims WHERE key = '" + key + "'")).isOne();
        Awaitility.await().atMost(Duration.ofMinutes(1))
            .until(() -> DATABASE.count("guard.idempotency_keys WHERE key = '" + key + "'") == 0);
        assertThat(send("/checkout", key, inView)).isEqualTo("201");
        assertThat(takeSeen()).containsExactly(HERE);
        assertThat(countOrders(key)).isOne();
    }

    /** After one refusal, requests take the five round trips of the guard's pool, and waste none. */
    private void checkUnsuitable(boolean inView, String setting, String handlerSetting) throws Exception {
        jdbc.execute(setting);
        firstStatement = handlerSetting;
        assertThat(checkOut("/checkout", inView)).as(setting).isEqualTo(APART);
        assertThat(countExtraTrips(inView)).as(setting).isEqualTo(5);
        resume(inView);
    }

    /** The guard's pool still reaches a host that takes writes, so it also takes the claim. */
    private void checkReadOnly(boolean inView) throws Exception {
        jdbc.execute("SET default_transaction_read_only = on");
        assertThat(send("/checkout", "read-only" + inView, inView)).isEqualTo("500");
        assertThat(takeSeen()).containsExactly(APART);
        resume(inView);
    }

    private void resume(boolean inView) throws Exception {
        jdbc.execute("RESET ROLE; RESET ALL");
        firstStatement = "";
        Object places = ReflectionTestUtils.getField(context.getBean(GuardTemplate.class), "places");
        ReflectionTestUtils.setField(places, "pausedUntil", System.nanoTime());
        assertThat(checkOut("/checkout", inView)).isEqualTo(HERE);
    }

    /** Without auto-commit, loading an entity opens the session's transaction, and takes its snapshot. */
    @ParameterizedTest
    @ValueSource(strings = {"TRANSACTION_READ_COMMITTED", "TRANSACTION_REPEATABLE_READ"})
    void afterEarlierWorkInView(String level) {
        run(prepareJpa().withPropertyValues("spring.datasource.hikari.auto-commit=false",
            "spring.datasource.hikari.transaction-isolation=" + level), () -> {
                assertThat(checkOut("/checkout", true)).isEqualTo(APART);
                assertThat(checkOut("/checkout", false)).isEqualTo(level.contains("COMMITTED") ? HERE : APART);
            });
    }

    @Test
    void withATransactionManagerThatSetsARole() {
        firstStatement = "SET LOCAL ROLE NONE";
        HikariDataSource pool = DATABASE.newPool();
        PlatformTransactionManager manager = new DataSourceTransactionManager(pool) {
            @Override
            protected void doBegin(Object transaction, TransactionDefinition definition) {
                super.doBegin(transaction, definition);
                new JdbcTemplate(pool).execute("SET LOCAL ROLE " + GUEST);
            }
        };
        run(prepare().withBean(DataSource.class, () -> pool).withBean(PlatformTransactionManager.class, () -> manager),
            () -> {
                assertThat(checkOut("/checkout", false)).isEqualTo(APART);
                assertThat(role).isEqualTo(GUEST);
            });
    }

    @ParameterizedTest
    @ValueSource(strings = {"wrapper", "routing", "address", "Hibernate's tenants"})
    void withConnectionsThatMayDifferFromTheGuards(String kind) {
        try (HikariDataSource pool = DATABASE.newPool()) {
            AbstractRoutingDataSource routing = new AbstractRoutingDataSource() {
                @Override
                protected Object determineCurrentLookupKey() {
                    return "only";
                }
            };
            routing.setTargetDataSources(Map.of("only", pool));
            run(switch (kind) {
                case "wrapper" -> prepare().withBean(DataSource.class, () -> new TenantsTest.SchemaSetter(pool));
                case "routing" -> prepare().withBean(DataSource.class, () -> routing);
                case "address" -> prepare().withPropertyValues(DATABASE.listProperties("payonce"));
                default -> TenantsTest.prepareHibernate(DATABASE, null).withUserConfiguration(Shop.class);
            }, () -> assertThat(checkOut("/checkout", false)).isEqualTo(APART));
        }
    }

    @Test
    void commitsAClaimDurablyInASessionThatDoesNot() {
        run(prepare(), () -> {
            jdbc.execute("SET synchronous_commit = off");
            assertThat(checkOut("/checkout", false)).isEqualTo(HERE);
            assertThat(jdbc.queryForObject("SHOW synchronous_commit", String.class)).isEqualTo("off");
            assertThat(DATABASE.count("claims WHERE synchronous_commit = 'off'")).isZero();
        });
    }

    @Test
    void keepsTheSchemasOfASessionApart() {
        // The guard's pool gets this setting too.
        String url = relay.formatUrl(DATABASE) + "&options=-c%20synchronous_commit=local";
        run(prepare().withPropertyValues("spring.datasource.url=" + url), () -> {
            assertThat(send("/checkout", "shared", false)).isEqualTo("201");
            jdbc.execute("SET search_path = acme, public");
            assertThat(send("/checkout", "shared", false)).isEqualTo("422 key_reused");
            assertThat(takeSeen()).containsExactly(HERE);
        });
    }

    private WebApplicationContextRunner prepare() {
        return Application.prepare(OrdersInMemory.class, DATABASE.listProperties("spring.datasource"))
            .withUserConfiguration(Shop.class).withPropertyValues("spring.datasource.url=" + relay.formatUrl(DATABASE),
                "spring.datasource.hikari.maximum-pool-size=1", "spring.datasource.hikari.keepalive-time=0",
                "payonce.pool-size=1");
    }

    /** {@link #send} opens the session instead of Spring's interceptor. */
    private WebApplicationContextRunner prepareJpa() {
        return prepare().withPropertyValues("spring.autoconfigure.exclude=", "spring.jpa.open-in-view=false");
    }

    /** The first claim always goes to the guard's pool, which has not connected yet. */
    private void run(WebApplicationContextRunner application, Checks checks) {
        application.run(started -> {
            context = started;
            jdbc = started.getBean(JdbcTemplate.class);
            assertThat(checkOut("/checkout", false)).isEqualTo(APART);
            checks.run();
        });
    }

    private int countExtraTrips(boolean inView) throws Exception {
        return countTrips("/checkout", inView) - countTrips("/unguarded", inView);
    }

    /** Returns the least of three requests, because the driver and the guard spend some round trips only once. */
    private int countTrips(String path, boolean inView) throws Exception {
        int least = Integer.MAX_VALUE;
        for (int i = 0; i < 3; i++) {
            relay.roundTrips.set(0);
            assertThat(send(path, UUID.randomUUID().toString(), inView)).isEqualTo("201");
            least = Math.min(least, relay.roundTrips.get());
        }
        takeSeen();
        return least;
    }

    /** Sends a new key twice, and returns what its only handler saw. */
    private String checkOut(String path, boolean inView) throws Exception {
        String key = UUID.randomUUID().toString();
        assertThat(List.of(send(path, key, inView), send(path, key, inView))).containsExactly("201", "201 replay");
        assertThat(countOrders(key)).isOne();
        List<String> seen = takeSeen();
        assertThat(seen).hasSize(1);
        return seen.get(0);
    }

    /** In view, the request first loads an entity. A success, a replay and a conflict must leave it attached. */
    private String send(String path, String key, boolean inView) throws Exception {
        if (!inView) {
            return Client.summarize(new Client(context).send(path, key, key));
        }
        EntityManagerFactory factory = context.getBean(EntityManagerFactory.class);
        try (EntityManager session = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(session));
            WaitTest.Invoice loaded = session.find(WaitTest.Invoice.class, 0);
            String summary = send(path, key, false);
            assertThat(summary.startsWith("5") || session.contains(loaded)).as("attached after " + summary).isTrue();
            return summary;
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    private static List<String> takeSeen() {
        List<String> taken = List.copyOf(SEEN);
        SEEN.clear();
        return taken;
    }

    private static int countOrders(String key) {
        return DATABASE.count("orders WHERE item = '" + key + "'");
    }

    private interface Checks {
        void run() throws Exception;
    }

    @RestController
    static class Shop {
        private static final String USER = "remoteUser";
        private static final String NOTE = "{order: #order}";

        private final JdbcTemplate jdbc;
        private final TransactionTemplate transactions;

        Shop(JdbcTemplate jdbc, PlatformTransactionManager manager) {
            this.jdbc = jdbc;
            transactions = new TransactionTemplate(manager);
        }

        @PostMapping("/unguarded")
        public ResponseEntity<Void> addUnguarded(@RequestBody String order) {
            return transactions.execute(unused -> add(order, false));
        }

        @PostMapping("/checkout")
        @Idempotent(scope = USER, transaction = true, recovers = true, note = NOTE)
        public ResponseEntity<Void> checkOut(@RequestBody String order, Claim claim) {
            return add(order, claim.recovered);
        }

        @PostMapping("/checkout/durable")
        @Idempotent(scope = USER, transaction = true, recovers = true, note = NOTE, durableClaim = true)
        public ResponseEntity<Void> checkOutDurably(@RequestBody String order) {
            return add(order, false);
        }

        @PostMapping("/checkout/serializable")
        @Idempotent(scope = USER, transaction = true, recovers = true, note = NOTE, isolation = Isolation.SERIALIZABLE)
        public ResponseEntity<Void> checkOutSerially(@RequestBody String order) {
            return add(order, false);
        }

        @PostMapping("/checkout/waiting")
        @Idempotent(scope = USER, transaction = true, recovers = true, note = NOTE, waitFor = "1s")
        public ResponseEntity<Void> checkOutOrWait(@RequestBody String order) {
            return add(order, false);
        }

        private ResponseEntity<Void> add(String order, boolean recovered) {
            Map<String, Object> own = jdbc.queryForMap("SELECT pg_backend_pid() AS pid, current_user AS role");
            role = own.get("role").toString();
            List<Integer> claimers = DATABASE.jdbc().queryForList("SELECT pid FROM claims JOIN guard.idempotency_keys"
                + " USING (key) WHERE note ->> 'order' = ?", Integer.class, order);
            SEEN.add((claimers.isEmpty() ? "no note" : claimers.contains(own.get("pid")) ? HERE : APART)
                + (recovered ? ", recovered" : ""));
            try {
                jdbc.execute(firstStatement + "; INSERT INTO orders (item) VALUES ('" + order + "')");
                return ResponseEntity.status(status).build();
            } catch (DataAccessException e) {
                return ResponseEntity.status(500).build();
            }
        }
    }
}
