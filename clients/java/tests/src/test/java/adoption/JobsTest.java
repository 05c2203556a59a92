package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.InDoubtException;
import io.github.payonce.guard.InProgressException;
import io.github.payonce.guard.Job;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.Json;
import io.github.payonce.guard.MismatchException;
import io.github.payonce.guard.ResultNotStoredException;
import io.github.payonce.guard.RunException;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import io.github.payonce.guard.UnavailableException;
import io.github.payonce.spring.WithStandInClaim;
import java.io.IOException;
import java.math.BigDecimal;
import java.sql.SQLException;
import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests Jobs.run without Spring. It covers the cases that the scenarios in jobs_test.go do not. */
class JobsTest {
    private static final Database DATABASE = Database.createWithGuard();
    private static final RunOptions DEFAULTS = RunOptions.defaults();
    private static final Job<Void, RuntimeException> NOTHING = claim -> null;
    private static final Job<Void, RuntimeException> NEVER = claim -> {
        throw new AssertionError("the job ran");
    };

    private final Jobs jobs = newJobs(DATABASE);

    record Payout(long id, BigDecimal amount, LocalDate day, TimeUnit unit, float[] rates) { }

    record Receipt(String id, LocalDate day) { }

    /**
     * An argument that the guard must reject. Its private field is left out of the JSON, so different amounts would
     * look identical.
     */
    static class Hidden {
        private final int amount = 5;

        public String getCurrency() {
            return amount > 0 ? "usd" : "";
        }
    }

    @BeforeEach
    void reset() throws SQLException {
        GuardTesting.resetKeys(DATABASE.source(), "guard");
    }

    @Test
    void hashesArgumentsAsSortedJson() {
        Map.of(new Payout(1234567890123456789L, new BigDecimal("5.50"), LocalDate.of(2026, 1, 2), TimeUnit.DAYS, new float[] {0.1f}),
            "{\"amount\":5.5,\"day\":\"2026-01-02\",\"id\":1234567890123456789,\"rates\":[0.1],\"unit\":\"DAYS\"}",
            List.of(2e23, -0.0, 100.0, 1e-7, 0.30000000000000004), "[2e+23,0,100,1e-7,0.30000000000000004]",
            Map.of(10, "a", 9L, "b"), "{\"10\":\"a\",\"9\":\"b\"}",
            new ObjectMapper().createObjectNode().put("b", 1234567890123456789L).put("a", 1), "{\"a\":1,\"b\":1234567890123456789}"
        ).forEach((arguments, json) -> {
            jobs.json = Json.ofJackson(new ObjectMapper());
            jobs.run(List.of("acme", 17), json, arguments, Void.class, NOTHING);
            assertThat(DATABASE.jdbc().queryForObject("SELECT request_hash = sha256(convert_to(key, 'UTF8')) AND scope = '[\"acme\",\"17\"]'"
                + " FROM guard.idempotency_keys WHERE key = ?", Boolean.class, json)).as(json).isTrue();
        });
    }

    @Test
    void refusesBadInputBeforeTheClaim() {
        List<Object> cycle = new ArrayList<>();
        cycle.add(cycle);
        for (Object arguments : List.of(Double.NaN, Float.POSITIVE_INFINITY, Map.of(1, "a", "1", "b"), Map.of(List.of(), 1), Set.of(1, 2), cycle,
                new Hidden(), new Object(), "\ud800")) {
            assertThatIllegalArgumentException().isThrownBy(() -> jobs.run("s", "k", arguments, Void.class, NEVER));
        }
        for (Runnable call : List.<Runnable>of(() -> jobs.run(null, "k", 1, Void.class, NEVER), () -> jobs.run(new Object(), "k", 1, Void.class, NEVER),
                () -> jobs.run(List.of("a", ""), "k", 1, Void.class, NEVER), () -> jobs.run("s", null, 1, Void.class, NEVER),
                () -> jobs.run("s", "\ud800", 1, Void.class, NEVER), () -> jobs.<Void, RuntimeException>run("s", "k", 1, Void.class, null),
                () -> jobs.run("s", "k", 1, CompletableFuture.class, claim -> null), () -> DEFAULTS.limit(0), () -> DEFAULTS.lease(Duration.ofDays(2)),
                () -> jobs.run("s", "k", 1, Void.class, DEFAULTS.ttl(Duration.ofSeconds(1)), NEVER))) {
            assertThatIllegalArgumentException().isThrownBy(call::run);
        }
        assertThat(DATABASE.count("guard.idempotency_keys")).isZero();
        assertThat(jobs.run("s", "😀".repeat(255), null, Void.class, NOTHING).replayed()).isFalse();
    }

    @Test
    void givesEveryCallerTheDecodedResult() {
        Receipt receipt = new Receipt("tr_1", LocalDate.of(2026, 1, 2));
        RunResult<Receipt> first = jobs.run("s", "k", 1, Receipt.class, claim -> receipt);
        assertThat(first).isEqualTo(new RunResult<>(receipt, false));
        assertThat(first.value()).isNotSameAs(receipt);
        assertThat(jobs.run("s", "k", 1, Receipt.class, claim -> null)).isEqualTo(new RunResult<>(receipt, true));
        assertThatThrownBy(() -> jobs.run("s", "k", 2, Void.class, NEVER)).isInstanceOf(MismatchException.class);
        assertThatThrownBy(() -> jobs.run("s", "k", 1, Integer.class, claim -> 1)).isInstanceOf(ResultNotStoredException.class);
        Runnable unstorable = () -> { };
        assertThat(jobs.run("s", "abstract", 1, Runnable.class, claim -> unstorable).value()).isSameAs(unstorable);
        assertThatThrownBy(() -> jobs.run("s", "abstract", 1, Void.class, NEVER)).isInstanceOf(ResultNotStoredException.class);
    }

    @Test
    void reportsHowAnOperatorResolvedAKey() {
        jobs.run("s", "k", 1, Void.class, NOTHING);
        DATABASE.jdbc().execute("UPDATE guard.idempotency_keys SET response_status = 204, response_body = ''");
        assertThat(jobs.run("s", "k", 1, String.class, claim -> "ran")).isEqualTo(new RunResult<>(null, true));
        DATABASE.jdbc().execute("UPDATE guard.idempotency_keys SET response_status = 402, response_body = '{}'");
        assertThatThrownBy(() -> jobs.run("s", "k", 1, Void.class, NEVER)).isInstanceOf(ResultNotStoredException.class).hasMessageContaining("402");
    }

    @Test
    void storesNothingAfterARelease() {
        assertThat(jobs.run("s", "k", 1, String.class, claim -> {
            claim.release();
            return "later";
        })).isEqualTo(new RunResult<>("later", false));
        assertThat(DATABASE.count("guard.idempotency_keys")).isZero();
    }

    @Test
    void passesOnACheckedExceptionAndAnInterrupt() {
        IOException lost = new IOException();
        try (HikariDataSource pool = DATABASE.newPool()) {
            Jobs pooled = new Jobs(pool);
            pooled.claimTimeout = Duration.ofSeconds(20);
            assertThatThrownBy(() -> pooled.run("s", "k", 1, Void.class, claim -> {
                Thread.currentThread().interrupt();
                throw lost;
            })).isSameAs(lost);
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThatThrownBy(() -> jobs.run("s", "k", 1, Void.class, NEVER)).isInstanceOf(InDoubtException.class);
    }

    @Test
    void keepsTheLeaseOfWorkThatMayStillRun() {
        RunOptions recovers = DEFAULTS.recovers(true);
        assertThatIllegalArgumentException().isThrownBy(() -> jobs.run("s", "k", 1, Object.class, recovers, claim -> new CompletableFuture<>()));
        assertThatThrownBy(() -> jobs.run("s", "k", 1, Void.class, recovers, NEVER)).isInstanceOf(InProgressException.class);
    }

    @Test
    void stopsWaitingAtTheLimitAndOnAnInterrupt() {
        RunOptions patient = DEFAULTS.waitFor(Duration.ofSeconds(Long.MAX_VALUE));
        jobs.run("s", "k", 1, Void.class, claim -> {
            Thread caller = Thread.currentThread();
            CompletableFuture.delayedExecutor(300, TimeUnit.MILLISECONDS).execute(caller::interrupt);
            assertThatThrownBy(() -> jobs.run("s", "k", 1, Void.class, patient, NEVER)).isInstanceOfAny(InProgressException.class, UnavailableException.class);
            assertThat(Thread.interrupted()).isTrue();
            jobs.maxWaiters = 0;
            assertThatThrownBy(() -> jobs.run("s", "k", 1, Void.class, patient, NEVER))
                .isInstanceOfSatisfying(InProgressException.class, e -> assertThat(e.retryAfter()).hasSeconds(60));
            return null;
        });
    }

    @Test
    void reportsAFailedCommitAndAWrongSetup() throws SQLException {
        RunOptions inTransaction = DEFAULTS.transaction(true);
        assertThatThrownBy(() -> jobs.run("s", "k", 1, Boolean.class, inTransaction, claim -> claim.tx().createStatement()
            .execute("CREATE TABLE late (id int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO late VALUES (1), (1)")))
            .isExactlyInstanceOf(RunException.class).hasMessageContaining("late_id_key");
        assertThatThrownBy(() -> jobs.run("s", "k", 1, Integer.class, inTransaction, claim -> {
            claim.tx().createStatement().execute("LOCK orders");
            return DATABASE.count("pg_locks WHERE CASE WHEN relation = 'orders'::regclass AND mode = 'AccessExclusiveLock'"
                + " AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) THEN pg_terminate_backend(pid, 60000) END");
        })).isInstanceOf(UnavailableException.class);
        assertThat(jobs.run("s", "k", 1, Boolean.class, inTransaction, claim -> claim.tx().isValid(0)).replayed()).isFalse();
        assertThatThrownBy(() -> newJobs(Database.createEmpty()).run("s", "k", 1, Void.class, NEVER))
            .isExactlyInstanceOf(RunException.class).hasCauseInstanceOf(SQLException.class);
    }

    @Test
    @WithStandInClaim
    void runsWithoutADatabaseUnderTheStandIn() {
        Jobs standIn = new Jobs(null);
        for (int i = 0; i < 2; i++) {
            assertThat(standIn.run("s", "k", 1, Object.class, DEFAULTS.transaction(true), claim -> new Receipt(claim.key, LocalDate.EPOCH)))
                .satisfies(result -> assertThat(result.value()).isInstanceOf(Map.class)).extracting(RunResult::replayed).isEqualTo(false);
        }
        assertThatIllegalArgumentException().isThrownBy(() -> standIn.run("s", "k", Double.NaN, Void.class, NEVER));
        Logs.take();
        assertThat(standIn.run("s", "k", 1, String.class, DEFAULTS.limit(2), claim -> "ok").value()).isEqualTo("ok");
        assertThat(Logs.take()).contains("could not store a job's result");
        assertThatThrownBy(() -> standIn.run("s", "k", 1, Void.class, claim -> {
            claim.abandon();
            return null;
        })).isInstanceOf(InDoubtException.class);
    }

    private static Jobs newJobs(Database database) {
        Jobs jobs = new Jobs(database.source());
        jobs.claimTimeout = Duration.ofSeconds(30);
        return jobs;
    }
}
