package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.UnavailableException;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.aopalliance.intercept.MethodInterceptor;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** Tests what each way of ending a job leaves behind, without any retry that could outwait a lease. */
class EndingTest {
    private static final Database DATABASE = Database.createWithGuard();

    /** The claim commits, but its caller sees only an error. With two dead connections, both cancellations get one at first. */
    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void cancelsAClaimWhoseReplyWasLost(int deadConnections) {
        AtomicInteger opened = new AtomicInteger();
        AtomicBoolean hasFailed = new AtomicBoolean();
        AtomicInteger cancels = new AtomicInteger();
        Jobs jobs = LeaseTest.newJobs(new DelegatingDataSource(DATABASE.source()) {
            @Override
            public Connection getConnection() throws SQLException {
                ProxyFactory connection = new ProxyFactory(super.getConnection());
                boolean isDead = hasFailed.get() && opened.incrementAndGet() <= deadConnections;
                connection.addAdvice((MethodInterceptor) call -> {
                    if (isDead && call.getMethod().getName().equals("prepareStatement")) {
                        call.getArguments()[0] = "SELECT pg_sleep(90); " + call.getArguments()[0];
                        return call.proceed();
                    }
                    Object result = call.proceed();
                    if (Arrays.toString(call.getArguments()).contains("cancel_request")) {
                        cancels.incrementAndGet();
                    }
                    if (call.getMethod().getName().equals("close") && !hasFailed.getAndSet(true)) {
                        assertThat(DATABASE.count("guard.idempotency_keys WHERE key = 'lost'")).isOne();
                        throw new SQLWarning("the commit was not confirmed");
                    }
                    return result;
                });
                return (Connection) connection.getProxy();
            }
        });
        jobs.claimTimeout = Duration.ofSeconds(10);
        assertThatThrownBy(() -> jobs.run("s", "lost", 1, Void.class, claim -> null))
            .isInstanceOf(UnavailableException.class);
        Awaitility.await().atMost(Duration.ofMinutes(1))
            .until(() -> DATABASE.count("guard.idempotency_keys WHERE key = 'lost'") == 0);
        // The second is for a claim that arrives after the first.
        Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> cancels.get() >= 2);
    }

    /** The first attempt stalls. An abandoned one would record effects, which alone would keep the key. */
    @Test
    void keepsAnEarlierDoubtWhenARetryReleases() {
        RunOptions options = RunOptions.defaults().recovers(true).lease(Duration.ofHours(1));
        Jobs jobs = LeaseTest.newJobs(DATABASE.source());
        jobs.run("s", "doubt", 1, Void.class, options, stalled -> {
            DATABASE.passTime("2 hours");
            jobs.run("s", "doubt", 1, Void.class, options, claim -> {
                claim.release();
                return null;
            });
            assertThat(jobs.run("s", "doubt", 1, Boolean.class, options, claim -> claim.recovered).value()).isTrue();
            return null;
        });
    }

    /** The guard takes a missing record of its server for a restore, after which a new key may have been used. */
    @Test
    void checksFirstAfterLostCommits() {
        Database restored = Database.createWithGuard();
        Jobs jobs = LeaseTest.newJobs(restored.source());
        RunOptions options = RunOptions.defaults().recovers(true);
        assertThat(jobs.run("s", "before", 1, Boolean.class, options, claim -> claim.recovered).value()).isFalse();
        restored.jdbc().execute("DELETE FROM guard.continuity");
        assertThat(jobs.run("s", "after", 1, Boolean.class, options, claim -> claim.recovered).value()).isTrue();
    }

    /** The rollback does not undo a provider call, so the retry must look for it. */
    @Test
    void reportsARolledBackAttemptToItsRetry() {
        RunOptions options = RunOptions.defaults().transaction(true).recovers(true);
        Jobs jobs = LeaseTest.newJobs(DATABASE.source());
        assertThatThrownBy(() -> jobs.run("s", "undone", 1, Boolean.class, options, claim -> {
            claim.tx().createStatement().execute(ClaimTest.INSERT);
            throw new IOException();
        })).isInstanceOf(IOException.class);
        assertThat(jobs.run("s", "undone", 1, Boolean.class, options, claim -> claim.recovered).value()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"writes, 0", "ignores its transaction, 1", "records effects, 1", "abandons and releases, 1"})
    void freesAKeyOnlyIfTheRollbackUndidEverything(String action, int keys) {
        RunOptions options = RunOptions.defaults().transaction(true);
        Jobs jobs = LeaseTest.newJobs(DATABASE.source());
        assertThatThrownBy(() -> jobs.run("s", action, 1, Void.class, options, claim -> {
            if (!action.startsWith("ignores")) {
                claim.tx().createStatement().execute(ClaimTest.INSERT);
            }
            if (action.startsWith("records")) {
                claim.recordEffects();
            } else if (action.startsWith("abandons")) {
                claim.abandon();
                claim.release();
            }
            throw new IOException();
        })).isInstanceOf(IOException.class);
        assertThat(DATABASE.count("guard.idempotency_keys WHERE key = '" + action + "'")).isEqualTo(keys);
        assertThat(DATABASE.count("orders")).isZero();
    }
}
