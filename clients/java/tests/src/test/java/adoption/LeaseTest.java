package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Claim;
import io.github.payonce.guard.InProgressException;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.spring.Idempotent;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.util.ClassUtils;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Tests that a living handler keeps its key. Unless a test says otherwise, the handler fills its pool. */
class LeaseTest {
    private static final String PROVIDER = "com.zaxxer.hikari.HikariCredentialsProvider";
    private static final Duration LEASE = Duration.ofMillis(600);
    private static final RunOptions IN_TRANSACTION = RunOptions.defaults().lease(LEASE).transaction(true);
    private static final Database DATABASE = Database.createWithGuard();

    /** Counts renewals, and makes each last an hour, so that a pause of the machine ends no lease. */
    @BeforeAll
    static void watchRenewals() {
        DATABASE.jdbc().execute("""
            CREATE TABLE ticks (key text);
            CREATE FUNCTION tick() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                INSERT INTO public.ticks VALUES (NEW.key);
                NEW.lease_until := NEW.lease_until + interval '1 hour';
                RETURN NEW;
            END $$;
            CREATE TRIGGER tick BEFORE INSERT ON guard.renewals FOR EACH ROW EXECUTE FUNCTION tick()""");
    }

    @ParameterizedTest
    @CsvSource({"READ_COMMITTED, false", "REPEATABLE_READ, false", "SERIALIZABLE, false", "SERIALIZABLE, true"})
    void keepsTheKeyOfASlowJob(String level, boolean recovers) throws Exception {
        RunOptions options = IN_TRANSACTION.recovers(recovers);
        String key = level + recovers;
        try (HikariDataSource pool = DATABASE.newPool()) {
            pool.setTransactionIsolation("TRANSACTION_" + level);
            newJobs(pool).run("s", key, null, Void.class, options, claim -> {
                claim.tx().createStatement().execute("INSERT INTO orders (item) VALUES ('" + key + "')");
                return outlastLease(key, options);
            });
            DATABASE.awaitConnections(1);
        }
        assertThat(DATABASE.count("orders WHERE item = '" + key + "'")).isOne();
    }

    @Test
    void renewsWhereTheKeyWasClaimed() {
        try (HikariDataSource tenant = DATABASE.newPool()) {
            tenant.setJdbcUrl(null);
            tenant.setDataSourceClassName("org.postgresql.ds.PGSimpleDataSource");
            tenant.addDataSourceProperty("url", DATABASE.url());
            Jobs jobs = newJobs(Database.admin().source());
            jobs.transactionPool = new DelegatingDataSource(tenant);
            jobs.run("s", "tenant", null, Void.class, IN_TRANSACTION, claim -> outlastLease(claim.key, IN_TRANSACTION));
        }
    }

    @Test
    void renewsWithThePoolsAccount() throws Exception {
        try (HikariDataSource pool = DATABASE.newPool()) {
            pool.addDataSourceProperty("user", "absent");
            if (ClassUtils.isPresent(PROVIDER, null)) { // Spring Boot 3 has an older HikariCP.
                Class<?> type = Class.forName(PROVIDER);
                Object account = pool.getClass().getMethod("getCredentials").invoke(pool);
                Object provider = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
                    (self, method, arguments) -> method.getName().equals("getCredentials") ? account : "a provider");
                pool.getClass().getMethod("setCredentialsProvider", type).invoke(pool, provider);
                pool.setUsername(null);
            }
            newJobs(pool).run("s", "provided", null, Void.class, IN_TRANSACTION,
                claim -> outlastLease(claim.key, IN_TRANSACTION));
        }
    }

    @Test
    void leavesAnUnusedPoolUnstarted() {
        try (HikariDataSource reserved = DATABASE.newPool()) {
            Jobs jobs = newJobs(reserved);
            jobs.transactionPool = DATABASE.source();
            jobs.run("s", "unused", null, Void.class, IN_TRANSACTION, claim -> outlastLease(claim.key, IN_TRANSACTION));
            DATABASE.awaitConnections(0);
        }
    }

    @Test
    void keepsTheKeyOfASlowRoute() {
        Application.prepare(OrdersInMemory.class, DATABASE.listProperties("spring.datasource"))
            .withUserConfiguration(SlowRoute.class).withPropertyValues("spring.datasource.hikari.maximum-pool-size=1")
            .run(context -> {
                assertThat(new Client(context).expect("/slow", "route", "tea", "200", "200 replay")).isEqualTo("held");
                DATABASE.awaitConnections(1);
            });
    }

    @Test
    void triesAgainAfterAFailedRenewal() {
        AtomicInteger connections = new AtomicInteger();
        Logs.take();
        countRenewals(connections, 1).run("s", "again", null, Void.class, IN_TRANSACTION,
            claim -> outlastLease(claim.key, IN_TRANSACTION));
        assertThat(Logs.take()).contains("could not renew the lease");
    }

    @Test
    void stopsRenewingAfterTenLeases() throws InterruptedException {
        AtomicInteger connections = new AtomicInteger();
        RunOptions options = IN_TRANSACTION.lease(Duration.ofMillis(30));
        countRenewals(connections, Integer.MAX_VALUE).run("s", "hung", null, Void.class, options, claim -> {
            Thread.sleep(30 * 30);
            return null;
        });
        assertThat(connections).hasValueLessThanOrEqualTo(27);
    }

    /** Ticks may fall due before the ending on a busy machine, so the test allows as many as the time explains. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stopsRenewingAtTheEnding(boolean releases) throws InterruptedException {
        AtomicInteger connections = new AtomicInteger();
        long start = System.nanoTime();
        countRenewals(connections, 0).run("s", "ended" + releases, null, Void.class, IN_TRANSACTION, claim -> {
            if (releases) {
                claim.release();
            }
            return null;
        });
        int dueTicks = (int) ((System.nanoTime() - start) * 3 / LEASE.toNanos());
        Thread.sleep(LEASE.toMillis());
        assertThat(connections).hasValueLessThanOrEqualTo(dueTicks);
    }

    /** Waits until the first lease is over, and checks that a second delivery is still refused. */
    private static Void outlastLease(String key, RunOptions options) {
        awaitRenewals(key);
        assertThatThrownBy(() -> newJobs(DATABASE.source()).run("s", key, null, Void.class, options, claim -> null))
            .isInstanceOf(InProgressException.class);
        return null;
    }

    private static void awaitRenewals(String key) {
        DATABASE.awaitRows("ticks WHERE key = '" + key + "'", 4);
    }

    /** Returns jobs whose reserved pool counts its connections, and refuses the first ones. */
    private static Jobs countRenewals(AtomicInteger connections, int refusals) {
        Jobs jobs = newJobs(new DelegatingDataSource(DATABASE.source()) {
            @Override
            public Connection getConnection() throws SQLException {
                if (connections.incrementAndGet() <= refusals) {
                    throw new SQLException("too many connections", "53300");
                }
                return super.getConnection();
            }
        });
        jobs.transactionPool = DATABASE.source();
        return jobs;
    }

    static Jobs newJobs(DataSource pool) {
        Jobs jobs = new Jobs(pool);
        jobs.claimTimeout = Duration.ofSeconds(30);
        return jobs;
    }

    @RestController
    static class SlowRoute {
        @PostMapping("/slow")
        @Idempotent(transaction = true, lease = "600ms")
        public String work(Claim claim) {
            awaitRenewals(claim.key);
            return DATABASE.count("guard.renewals JOIN guard.idempotency_keys USING (scope, key, fence)"
                + " WHERE key = 'route'") == 1 ? "held" : "lost";
        }
    }
}
