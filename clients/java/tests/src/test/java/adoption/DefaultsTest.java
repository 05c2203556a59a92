package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.IdempotencyGuard;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.spring.GuardTemplate;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests what holds when no option is set. */
class DefaultsTest {
    @Test
    void remembersEventsAndJobsForThreeYearsAndRoutesForADay() {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource")).run(context -> {
            GuardTemplate guard = context.getBean(GuardTemplate.class);
            IdempotencyGuard filter = IdempotencyGuard.scoped(database.source(), request -> "s");
            ConnectionCallback<Boolean> onceInFilter = (Connection tx) -> filter.once(tx, "s", "filter");
            for (String passed : List.of("0 days", "1094 days", "2 days")) {
                database.passTime(passed);
                List<Boolean> areNew = context.getBean(TransactionTemplate.class).execute(status ->
                    List.of(guard.once("s", "event"), context.getBean(JdbcTemplate.class).execute(onceInFilter)));
                boolean isRemembered = passed.equals("1094 days");
                assertThat(areNew).as(passed).containsOnly(!isRemembered);
                assertThat(guard.run("s", "job", 1, Void.class, claim -> null).replayed()).isEqualTo(isRemembered);
                new Client(context).expect("/numbered", null, "{\"item\":\"a\",\"note\":\"1\"}", "201", "201 replay");
            }
        });
    }

    @Test
    void startsTheStandInOnlyInATest() {
        FutureTask<GuardTesting.StandIn> start = new FutureTask<>(GuardTesting::startStandIn);
        new Thread(start).start();
        assertThatThrownBy(start::get).hasMessageContaining("only a test's own thread may start it");
        assertThat(GuardTesting.isStandInActive()).isFalse();
    }

    @Test
    void failsAReaderWhoseTransactionHasEnded() throws SQLException {
        AtomicReference<ResultSet> rows = new AtomicReference<>();
        Jobs jobs = LeaseTest.newJobs(Database.createWithGuard().source());
        jobs.run("s", "k", 1, Void.class, RunOptions.defaults().transaction(true), claim -> {
            var query = claim.tx().createStatement();
            query.setFetchSize(1);
            rows.set(query.executeQuery("SELECT generate_series(1, 3)"));
            return null;
        });
        assertThatThrownBy(() -> {
            rows.get().next();
            rows.get().next();
        }).isInstanceOf(SQLException.class);
    }

    /** The certificate cannot be verified, so a key could be stored only by a connection without these settings. */
    @Test
    void keepsTheTlsSettingsOfTheApplicationsPool() {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInMemory.class, database.listProperties("spring.datasource")).withPropertyValues(
            "spring.datasource.hikari.data-source-properties.sslmode=verify-full", "payonce.claim-timeout=2s",
            "spring.datasource.hikari.data-source-properties.sslrootcert=absent.crt").run(context -> {
                new Client(context).expect("/charges", "k", "tea", "503 database_unavailable");
                assertThat(context.getBean(OrdersInMemory.class).items).isEmpty();
            });
        assertThat(database.count("guard.idempotency_keys")).isZero();
    }
}
