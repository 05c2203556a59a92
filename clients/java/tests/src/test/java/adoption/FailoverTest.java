package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Hosts;
import io.github.payonce.guard.InProgressException;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.PayonceAutoConfiguration;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.assertj.core.util.Throwables;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Tests the guard's own connections when a host is silent or read-only, or cannot be named. */
class FailoverTest {
    /** A database's setting applies only to new sessions, so old and new connections act like two hosts. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replaysUntilAHostTakesWritesAndThenMoves(boolean hasOwnUrl) {
        Database database = Database.createWithGuard();
        Database admin = Database.admin();
        LeaseTest.newJobs(database.source()).run("s", "stored", null, Void.class, claim -> null);
        admin.jdbc().execute("ALTER DATABASE " + database.name() + " SET default_transaction_read_only = on");
        prepareWorker("payonce.pool-size=1", "payonce.claim-timeout=1m").withBean(DataSource.class, database::newPool)
            .withPropertyValues(hasOwnUrl ? database.listProperties("payonce") : new String[0]).run(context -> {
                GuardTemplate guard = context.getBean(GuardTemplate.class);
                assertThat(guard.run("s", "stored", null, Void.class, claim -> null).replayed()).isTrue();
                String old = "pg_stat_activity WHERE pid = " + admin.jdbc().queryForObject("SELECT pid FROM"
                    + " pg_stat_activity WHERE datname = ? AND query ~ 'open_request'", Integer.class, database.name());
                String sessions = "SELECT sessions FROM pg_stat_database WHERE datname = '" + database.name() + "'";
                int before = admin.jdbc().queryForObject(sessions, Integer.class);
                CompletableFuture<Boolean> waiting = CompletableFuture.supplyAsync(
                    () -> guard.run("s", "new", null, Void.class, claim -> null).replayed(),
                    task -> new Thread(task).start());
                Awaitility.await("a few probes").atMost(Duration.ofMinutes(1))
                    .until(() -> admin.jdbc().queryForObject(sessions, Integer.class) >= before + 3);
                assertThat(guard.run("s", "stored", null, Void.class, claim -> null).replayed()).isTrue();
                assertThat(admin.count(old)).isOne();
                admin.jdbc().execute("ALTER DATABASE " + database.name() + " RESET ALL");
                assertThat(waiting.join()).isFalse();
            });
    }

    /** The claim timeout is below the driver's own timeout for a host. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void servesARouteWhileTheFirstHostIsSilent(boolean hasOwnUrl) throws Exception {
        Database database = Database.createWithGuard();
        try (FirstHost first = new FirstHost(); HikariDataSource pool = first.startPool(database)) {
            first.silence();
            Application.prepare(OrdersInMemory.class).withBean(DataSource.class, () -> pool)
                .withPropertyValues(hasOwnUrl ? database.listProperties("payonce") : new String[0])
                .withPropertyValues("payonce.claim-timeout=9s", hasOwnUrl ? "payonce.url=" + pool.getJdbcUrl() : "a=")
                .run(context -> new Client(context).expect("/charges", "k", "tea", "201", "201 replay"));
        }
    }

    @Test
    void renewsAtAFullPoolWhileTheFirstHostIsSilent() throws Exception {
        Database database = Database.createWithGuard();
        // Each renewal lasts an hour, so that a pause of the machine ends no lease.
        database.jdbc().execute("""
            CREATE FUNCTION prolong() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                NEW.lease_until := NEW.lease_until + interval '1 hour';
                RETURN NEW;
            END $$;
            CREATE TRIGGER prolong BEFORE INSERT ON guard.renewals FOR EACH ROW EXECUTE FUNCTION prolong()""");
        RunOptions options = RunOptions.defaults().lease(Duration.ofMillis(900)).transaction(true);
        try (FirstHost first = new FirstHost(); HikariDataSource pool = first.startPool(database)) {
            first.silence();
            Jobs jobs = new Jobs(pool);
            jobs.claimTimeout = Duration.ofSeconds(9);
            jobs.run("s", "slow", null, Void.class, options, claim -> {
                database.awaitRows("guard.renewals JOIN guard.idempotency_keys AS k USING (key)"
                    + " WHERE k.lease_until < now()", 1);
                assertThatThrownBy(() -> LeaseTest.newJobs(database.source())
                    .run("s", "slow", null, Void.class, options, again -> null))
                    .isInstanceOf(InProgressException.class);
                return null;
            });
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        //a,b/shop                   |   | 08001 | [1, null]
        //a,b/shop                   |   | 28P01 | [1]
        //a/shop?options=x,y         |   | 08001 | [null]
        //a,b/shop?connectTimeout=30 |   | 08001 | [null]
        //a,b/shop                   | 5 | 08001 | [5]""")
    void usesTheShortTimeoutOnlyToPassOnToAnotherHost(String url, String given, String state, String expected) {
        Properties settings = new Properties();
        settings.compute("connectTimeout", (name, none) -> given);
        List<String> tried = new ArrayList<>();
        assertThatThrownBy(() -> Hosts.connect("jdbc:postgresql:" + url, settings, chosen -> {
            tried.add(chosen.getProperty("connectTimeout"));
            throw new SQLException("failed", state);
        })).hasMessage("failed");
        assertThat(tried).hasToString(expected);
    }

    @ParameterizedTest
    @ValueSource(strings = {
        "postgres://shop:secret@HOST/shop", "jdbc:postgresql://shop:secret@HOST/shop",
        "jdbc:postgresql://shop:secret/x@HOST/shop", "jdbc:postgresql://HOST?password=secret",
        "jdbc:postgresql://HOST/shop?password=secret%zz"})
    void neverQuotesAMalformedUrl(String url) {
        String host = Database.findServer().getHost() + ":" + Database.findServer().getPort();
        Logs.take();
        prepareWorker("payonce.url=" + url.replace("HOST", host), "payonce.claim-timeout=500ms")
            .withBean(DataSource.class, Database.admin()::newPool).run(context -> {
                GuardTemplate guard = context.getBean(GuardTemplate.class);
                assertThatThrownBy(guard::purge).hasMessageContaining("no JDBC driver accepts payonce.url");
                Runnable job = () -> guard.run("s", "k", null, Void.class, claim -> null);
                for (Runnable call : List.<Runnable>of(guard::purge, job)) {
                    assertThatThrownBy(call::run).satisfies(error ->
                        assertThat(Throwables.getStackTrace(error)).doesNotContain("secret"));
                }
                assertThat(Logs.take()).doesNotContain("secret");
            });
    }

    private static ApplicationContextRunner prepareWorker(String... properties) {
        return new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(PayonceAutoConfiguration.class))
            .withPropertyValues(properties);
    }

    /** A port that first refuses connections, and later drops their packets. */
    private static final class FirstHost implements AutoCloseable {
        private final List<Closeable> sockets = new ArrayList<>();
        private final Socket reservation = new Socket();

        FirstHost() throws IOException {
            reservation.bind(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0));
        }

        /** Returns a running pool of one connection. Its driver does not remember which host has failed. */
        HikariDataSource startPool(Database second) throws SQLException {
            HikariDataSource pool = second.newPool();
            pool.setJdbcUrl(second.url().replace("//", "//127.0.0.1:" + reservation.getLocalPort() + ",")
                + "?targetServerType=primary&hostRecheckSeconds=0");
            pool.getConnection().close();
            return pool;
        }

        /** Listens without accepting, and fills the queue of connections. */
        void silence() throws IOException {
            InetAddress address = reservation.getLocalAddress();
            int port = reservation.getLocalPort();
            reservation.close();
            sockets.addAll(List.of(new ServerSocket(port, 1, address),
                new Socket(address, port), new Socket(address, port)));
        }

        @Override
        public void close() throws IOException {
            for (Closeable socket : sockets) {
                socket.close();
            }
        }
    }
}
