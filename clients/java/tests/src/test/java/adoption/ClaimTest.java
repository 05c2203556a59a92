package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import adoption.Scripted.Layer;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.context.TestPropertySource;
import org.springframework.web.context.WebApplicationContext;

/**
 * Tests that a transactional route does not restrict its handler: table locks, isolation levels and slow provider
 * calls must still work with each data layer. A "charge" is a call to a provider.
 */
@SpringBootTest(classes = Application.class, properties = "spring.datasource.hikari.maximum-pool-size=" + ClaimTest.POOL_SIZE)
@Import(Scripted.class)
@DirtiesContext
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ClaimTest {
    static final int POOL_SIZE = 8;
    static final Database DATABASE = Database.createWithGuard();
    static final String INSERT = "INSERT INTO orders (item) VALUES ('tea')";
    static final String REPEATABLE_READ = "default_transaction_isolation = 'repeatable read'";
    static final String IDLE_TIMEOUT = "idle_in_transaction_session_timeout = '1s'";

    final AtomicInteger charges = new AtomicInteger();
    @Autowired
    Scripted route;
    @Autowired
    private WebApplicationContext context;
    @Autowired
    private HikariDataSource pool;

    @DynamicPropertySource
    static void configure(DynamicPropertyRegistry properties) {
        properties.add("spring.datasource.url", DATABASE::url);
        properties.add("spring.datasource.username", Database::user);
        properties.add("spring.datasource.password", Database::password);
    }

    abstract List<Layer> listLayers();

    /** Sets up the script at REPEATABLE READ, where it reads stale rows if the snapshot is taken too early. */
    void useAtRepeatableRead(Layer layer, Scripted.Script script) throws Exception {
        setDefault(REPEATABLE_READ);
        use(layer, script);
    }

    @BeforeEach
    void reset() {
        setDefault("idle_in_transaction_session_timeout = 0");
        DATABASE.jdbc().execute("CREATE TABLE IF NOT EXISTS ledger (amount int); DELETE FROM ledger; INSERT INTO ledger VALUES (100);"
            + " DELETE FROM orders; DELETE FROM guard.idempotency_keys");
        charges.set(0);
        Logs.take();
    }

    @ParameterizedTest
    @MethodSource("listLayers")
    void locksBeforeItsSnapshot(Layer layer) throws Exception {
        useAtRepeatableRead(layer, (sql, claim) -> {
            sql.run("SET LOCAL lock_timeout = '5min'");
            sql.run("/* the balance */ LOCK TABLE ledger IN SHARE ROW EXCLUSIVE MODE");
            if (sql.read("SELECT sum(amount) FROM ledger").equals("0")) {
                return 402;
            }
            sql.run("INSERT INTO ledger VALUES (-100)");
            return 201;
        });
        List<CompletableFuture<String>> withdrawals;
        try (Connection other = DATABASE.source().getConnection()) {
            other.setAutoCommit(false);
            other.createStatement().execute("LOCK ledger");
            withdrawals = sendTogether(4);
            await(() -> DATABASE.count("pg_locks WHERE relation = 'ledger'::regclass AND NOT granted") == 4);
        }
        assertThat(withdrawals.stream().map(CompletableFuture::join)).containsExactlyInAnyOrder("201", "402", "402", "402");
        assertThat(readBalance()).isZero();
        assertThat(Logs.take()).doesNotContain("its snapshot is older");
    }

    @ParameterizedTest
    @MethodSource("listLayers")
    void chargesEightOverlappingBuyersOnce(Layer layer) throws Exception {
        Map<String, CountDownLatch> payments = new ConcurrentHashMap<>();
        useAtRepeatableRead(layer, (sql, claim) -> {
            payments.computeIfAbsent(claim.key, key -> new CountDownLatch(1)).await(1, TimeUnit.MINUTES);
            sql.run("UPDATE ledger SET amount = amount - 1");
            return 201;
        });
        List<CompletableFuture<String>> buyers = sendTogether(POOL_SIZE);
        await(() -> payments.size() == POOL_SIZE || buyers.stream().anyMatch(CompletableFuture::isDone));
        assertThat(buyers.stream().map(buyer -> buyer.getNow("paying"))).containsOnly("paying");
        List<String> results = new ArrayList<>();
        for (int i = 0; i < POOL_SIZE; i++) {
            payments.get("k" + i).countDown();
            results.add(buyers.get(i).join());
        }
        assertThat(results).containsOnly("201");
        assertThat(readBalance()).isEqualTo(100 - POOL_SIZE);
    }

    @ParameterizedTest
    @MethodSource("listLayers")
    void runsAtTheTopLevelAfterACommittedClaim(Layer layer) throws Exception {
        List<String> seen = new ArrayList<>();
        use(layer, (sql, claim) -> {
            seen.add("keys " + DATABASE.count("guard.idempotency_keys"));
            sql.read("SELECT pg_export_snapshot()"); // This fails in a subtransaction.
            sql.run(INSERT);
            seen.add(sql.read("SELECT count(*) FROM orders WHERE xmin = xid(pg_current_xact_id())"));
            return 201;
        });
        assertThat(route.send("k", "{}")).isEqualTo("201");
        assertThat(seen).containsExactly("keys 1", "1");
    }

    @ParameterizedTest
    @MethodSource("listLayers")
    void excludesADuplicateWithAnotherLease(Layer layer) throws Exception {
        CountDownLatch provider = new CountDownLatch(1);
        CompletableFuture<String> first = sendUntilCharged(layer, provider, new CopyOnWriteArrayList<>());
        String duplicate = route.sendWithLongLease("k", "{}");
        provider.countDown();
        assertThat(List.of(duplicate, first.join(), route.sendWithLongLease("k", "{}"))).containsExactly("409 key_in_progress", "201", "201 replay");
        assertThat(charges).hasValue(1);
    }

    /** Simulates a crash as the database sees it: the connection closes and the lease expires. */
    @ParameterizedTest
    @MethodSource("listLayers")
    void tellsTheRetryOfACrash(Layer layer) throws Exception {
        CountDownLatch provider = new CountDownLatch(1);
        List<String> downstreamKeys = new CopyOnWriteArrayList<>();
        CompletableFuture<String> crashed = sendUntilCharged(layer, provider, downstreamKeys);
        assertThat(DATABASE.count("pg_stat_activity"
            + " WHERE CASE WHEN datname = current_database() AND state = 'idle in transaction' THEN pg_terminate_backend(pid, 60000) END")).isOne();
        List<String> results = new ArrayList<>(List.of(route.send("k", "{}")));
        DATABASE.jdbc().execute("UPDATE guard.idempotency_keys SET lease_until = locked_at");
        results.addAll(List.of(route.send("k", "{\"at\":2}"), route.send("k", "{}")));
        provider.countDown();
        assertThat(results).containsExactly("409 key_in_progress", "422 key_reused", "201");
        assertThat(crashed.join()).isIn("500", "201 replay");
        assertThat(List.of(charges.get(), DATABASE.count("orders"))).containsOnly(1);
        assertThat(downstreamKeys).containsExactly(downstreamKeys.get(0), downstreamKeys.get(0));
    }

    @ParameterizedTest
    @MethodSource("listLayers")
    void refusesACommitAtEveryLevel(Layer layer) throws Exception {
        for (String setting : List.of(REPEATABLE_READ, "idle_in_transaction_session_timeout = '1h'", "idle_in_transaction_session_timeout = 0")) {
            setDefault(setting);
            for (String first : List.of(INSERT, "LOCK orders; " + INSERT + "; COMMIT")) {
                use(layer, (sql, claim) -> {
                    sql.run(first);
                    sql.run("COMMIT");
                    return 201;
                });
                assertThat(route.send(setting + first, "{}")).isEqualTo("500");
                assertThat(DATABASE.count("orders")).isZero();
            }
        }
    }

    @Test
    void commitsWithARedirectOfTheHandler() throws Exception {
        for (int status : List.of(307, 308)) {
            use(Layer.FILTER, (sql, claim) -> {
                sql.run(INSERT);
                return status;
            });
            assertThat(route.send("redirect" + status, "{}")).isEqualTo(String.valueOf(status));
            assertThat(route.send("redirect" + status, "{}")).isEqualTo(status + " replay");
        }
        assertThat(DATABASE.count("orders")).isEqualTo(2);
    }

    @Test
    void logsASuccessOutsideItsTransactionOncePerRoute() throws Exception {
        use(Layer.FILTER, (sql, claim) -> 201);
        for (String unused : List.of("unused", "filter/unused")) {
            Logs.take();
            route.choose(unused);
            assertThat(List.of(route.send("1" + unused, "{}"), route.send("2" + unused, "{}"))).containsOnly("201");
            assertThat(Logs.take()).containsOnlyOnce("succeeded without using its transaction");
        }
    }

    void use(Layer layer, Scripted.Script script) throws Exception {
        route.use(context, layer, DATABASE.source(), script);
    }

    /** Makes this the database's only custom setting, and reopens the application's connections so that it applies. */
    void setDefault(String setting) {
        awaitFullPool(); // A connection that is being opened would miss the setting.
        Database.admin().jdbc().execute("ALTER DATABASE " + DATABASE.name() + " RESET ALL; ALTER DATABASE " + DATABASE.name() + " SET " + setting);
        pool.getHikariPoolMXBean().softEvictConnections();
        awaitFullPool();
    }

    /** Calls a provider that takes longer than {@link #IDLE_TIMEOUT}. */
    int chargeSlowlyThenWrite(Scripted.Sql sql, boolean recovered) throws InterruptedException {
        if (!recovered) {
            charges.incrementAndGet();
            Thread.sleep(1600);
        }
        sql.run("SET LOCAL idle_in_transaction_session_timeout = 0"); // A busy machine may pause between the next statements.
        sql.run(INSERT);
        return 201;
    }

    private CompletableFuture<String> sendUntilCharged(Layer layer, CountDownLatch provider, List<String> downstreamKeys) throws Exception {
        use(layer, (sql, claim) -> {
            downstreamKeys.add(claim.downstreamKey);
            if (!claim.recovered && charges.incrementAndGet() == 1) {
                provider.await(1, TimeUnit.MINUTES);
            }
            sql.run(INSERT);
            return 201;
        });
        CompletableFuture<String> response = route.sendInBackground("k");
        await(() -> charges.get() == 1);
        return response;
    }

    private List<CompletableFuture<String>> sendTogether(int count) {
        return IntStream.range(0, count).mapToObj(i -> route.sendInBackground("k" + i)).toList();
    }

    private void awaitFullPool() {
        await(() -> pool.getHikariPoolMXBean().getIdleConnections() == POOL_SIZE);
    }

    private static int readBalance() {
        return DATABASE.jdbc().queryForObject("SELECT sum(amount) FROM ledger", Integer.class);
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await().pollInterval(Duration.ofMillis(10)).atMost(Duration.ofMinutes(1)).until(condition);
    }

    static class WithJdbc extends ClaimTest {
        @Override
        List<Layer> listLayers() {
            return List.of(Layer.FILTER, Layer.JDBC, Layer.MYBATIS);
        }

        @ParameterizedTest
        @MethodSource("listLayers")
        void outlastsTheIdleTimeout(Layer layer) throws Exception {
            setDefault(IDLE_TIMEOUT);
            use(layer, (sql, claim) -> chargeSlowlyThenWrite(sql, false));
            assertThat(List.of(route.send("k", "{}"), route.send("k", "{}"))).containsExactly("201", "201 replay");
            assertThat(List.of(charges.get(), DATABASE.count("orders"))).containsOnly(1);
        }

        @ParameterizedTest
        @MethodSource("listLayers")
        void letsTheHandlerSetItsIsolationLevel(Layer layer) throws Exception {
            useAtRepeatableRead(layer, (sql, claim) -> 201);
            // First send a request at REPEATABLE READ, in case the guard caches that level. The handlers of the next
            // two requests must still be able to choose SERIALIZABLE.
            route.send("earlier", "{}");
            reset();
            use(layer, (sql, claim) -> {
                sql.run("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
                sql.run("INSERT INTO orders (item) VALUES (current_setting('transaction_isolation'))");
                return 201;
            });
            assertThat(List.of(route.send("first", "{}"), route.send("second", "{}"))).containsOnly("201");
            assertThat(DATABASE.count("orders WHERE item = 'serializable'")).isEqualTo(2);
        }
    }

    /**
     * With JPA, the guard cannot delay the start of the transaction, because Hibernate already holds the real
     * connection. The transaction therefore begins before the handler runs, and these tests use the workarounds that
     * clients/java/docs/spring.md recommends.
     */
    @TestPropertySource(properties = "spring.autoconfigure.exclude=")
    static class WithJpa extends ClaimTest {
        @Override
        List<Layer> listLayers() {
            return List.of(Layer.JPA);
        }

        @Override
        void useAtRepeatableRead(Layer layer, Scripted.Script script) throws Exception {
            super.useAtRepeatableRead(layer, script);
            route.choose("read-committed");
        }

        @Test
        void warnsOfALockAfterItsSnapshot() throws Exception {
            setDefault(REPEATABLE_READ);
            use(Layer.JPA, (sql, claim) -> {
                sql.run("LOCK TABLE ledger IN SHARE ROW EXCLUSIVE MODE");
                return 201;
            });
            Logs.take();
            route.choose("locking");
            assertThat(List.of(route.send("1", "{}"), route.send("2", "{}"))).containsOnly("201");
            assertThat(Logs.take()).containsOnlyOnce("its snapshot is older than that lock");
        }

        @Test
        void recoversFromTheIdleTimeout() throws Exception {
            setDefault(IDLE_TIMEOUT);
            use(Layer.JPA, (sql, claim) -> chargeSlowlyThenWrite(sql, claim.recovered));
            route.choose("recovering");
            assertThat(List.of(route.send("k", "{}"), route.send("k", "{}"))).containsExactly("500", "201");
            assertThat(List.of(charges.get(), DATABASE.count("orders"))).containsOnly(1);
        }
    }
}
