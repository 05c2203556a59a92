package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Doubt;
import io.github.payonce.guard.GuardSql;
import io.github.payonce.guard.IdempotencyGuard;
import io.github.payonce.guard.InDoubtException;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.MismatchException;
import io.github.payonce.guard.Reconciler;
import io.github.payonce.guard.Reconciler.Counts;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import io.github.payonce.guard.Verdict;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.math.BigDecimal;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;

/** Tests the reconciler without Spring, on a pool of one connection. */
class ReconcilerTest {
    private static final Database DATABASE = Database.createWithGuard();
    private static final RunOptions NOTED = RunOptions.defaults().transaction(true).note(Map.of("kind", "secret"));

    private final HikariDataSource pool = DATABASE.newPool();
    private final Jobs jobs = LeaseTest.newJobs(pool);
    private final Reconciler reconciler = new Reconciler(pool);

    @AfterEach
    void reset() {
        pool.close();
        DATABASE.jdbc().execute("DELETE FROM orders; DELETE FROM guard.idempotency_keys");
    }

    @ParameterizedTest
    @ValueSource(strings = {"TRANSACTION_READ_COMMITTED", "TRANSACTION_SERIALIZABLE"})
    void commitsRowsOnlyWithAnAcceptedVerdict(String level) throws SQLException {
        pool.setTransactionIsolation(level);
        List.of("throws", "commits", "paid", "early", "closed", "pending", "stale").forEach(key -> crash(key, NOTED));
        crash("other", NOTED.note(Map.of("kind", "other")));
        DATABASE.passTime("2 minutes");
        Counts counts = reconciler.reconcile(Map.of("kind", "secret"),
            doubt -> doubt.key().equals("stale") ? crash("stale", NOTED.recovers(true)) : null, (tx, doubt, found) -> {
                tx.createStatement().execute("INSERT INTO orders (item) VALUES ('" + doubt.key() + "')");
                return switch (doubt.key()) {
                    case "throws" -> throw new IOException();
                    case "commits" -> Verdict.paid(tx.createStatement().execute("COMMIT"));
                    case "early" -> Verdict.unpaid("no");
                    case "closed" -> Verdict.unpaid("no").closed();
                    case "pending" -> Verdict.UNKNOWN;
                    default -> Verdict.paid("yes");
                };
            });
        assertThat(counts).isEqualTo(new Counts(1, 1, 2, 1, 2));
        assertThat(DATABASE.jdbc().queryForList("SELECT item FROM orders", String.class))
            .containsExactlyInAnyOrder("paid", "closed");
        assertThat(List.of(retry("paid"), retry("closed"))).containsExactly("yes", "no");
        assertThatThrownBy(() -> retry("early")).isInstanceOf(InDoubtException.class);
    }

    @Test
    void logsAnUnpaidJobAndAContradictionOnce() throws SQLException {
        List.of("unsent", "sent").forEach(key -> crash(key, NOTED));
        jobs.run("s", "sent", 1, String.class, NOTED.recovers(true), claim -> "yes");
        Logs.take();
        for (int pass = 0; pass < 2; pass++) {
            DATABASE.passTime("23 hours");
            assertThat(reconciler.reconcile(Map.of(), Doubt::key, (tx, doubt, found) -> Verdict.unpaid("no")))
                .isEqualTo(new Counts(0, 2, 0, 0, 0));
            assertThat(reconciler.countContradicted()).isOne();
        }
        assertThat(Logs.take().lines().sorted()).satisfiesExactly(
            line -> assertThat(line).contains("another identifier", "key=\"sent\""),
            line -> assertThat(line).contains("nothing was sent", "key=\"unsent\""));
        assertThat(List.of(retry("sent"), retry("unsent"))).containsExactly("yes", "no");
    }

    @Test
    void warnsOfOverdueKeysInCheckAndPurge() throws SQLException {
        crash("k", NOTED);
        Logs.take();
        GuardSql.purge(pool, "guard");
        DATABASE.passTime("5 hours");
        assertThat(GuardSql.checkInstallation(pool, "guard")).anyMatch(text -> text.contains("overdue"));
        GuardSql.purge(pool, "guard");
        assertThat(Logs.take()).containsOnlyOnce("overdue for reconciling").contains("(1)");
        DATABASE.jdbc().execute("ALTER FUNCTION guard.check_installation RENAME TO hidden");
        try {
            assertThat(GuardSql.purge(pool, "guard")).isZero();
        } finally {
            DATABASE.jdbc().execute("ALTER FUNCTION guard.hidden RENAME TO check_installation");
        }
        assertThat(Logs.take()).containsOnlyOnce("could not look for keys");
    }

    @Test
    void namesTheUnfinishedAttemptEverywhere() throws SQLException {
        Logs.take();
        Claim first = crash("a\nb", NOTED);
        assertThat(Logs.take()).containsOnlyOnce(": key=\"a\\nb\" downstream_key=" + first.downstreamKey)
            .doesNotContain("secret");
        DATABASE.passTime("1 hour");
        Instant began = first.firstAttemptAt.minusSeconds(3600);
        assertThatThrownBy(() -> retry(first.key)).isInstanceOfSatisfying(InDoubtException.class, e ->
            assertThat(e.downstreamKey() + e.firstAttemptAt()).isEqualTo(first.downstreamKey + began));
        assertThat(Logs.take()).containsOnlyOnce(first.downstreamKey);
        assertThatThrownBy(() -> jobs.run("s", first.key, 2, Void.class, claim -> null))
            .isInstanceOfSatisfying(MismatchException.class, e -> assertThat(e.inDoubt()).isTrue());
        assertThat(listDoubts()).singleElement().extracting(Doubt::firstAttemptAt, doubt -> doubt.reference("pay"))
            .containsExactly(began, first.reference("pay"));
        assertThat(crash(first.key, NOTED.recovers(true)).firstAttemptAt).isEqualTo(began);
    }

    @Test
    void returnsEachNoteAsItWasGiven() throws SQLException {
        Random random = new Random(1);
        List<String> parts = List.of("\"", "\\", "u0000", "null", ",", ":", "}", " ", "\n", "\1", "茶", "😀");
        Supplier<String> text = () ->
            random.ints(random.nextInt(5), 0, parts.size()).mapToObj(parts::get).collect(Collectors.joining());
        List<Map<String, String>> notes = new ArrayList<>(List.of(Map.of(), Map.of("a", "é".repeat(1020))));
        for (int i = 0; i < 50; i++) {
            notes.add(Map.of(text.get(), text.get(), "b", text.get()));
        }
        notes.forEach(note -> crash(UUID.randomUUID().toString(), NOTED.note(note)));
        crash("record", NOTED.note(new JobsTest.Payout(Long.MAX_VALUE, BigDecimal.TEN, null, null, new float[2])));
        notes.add(Map.of("id", "9223372036854775807", "amount", "10", "rates", "[0,0]"));
        DATABASE.passTime("2 minutes");
        reconciler.limit = notes.size();
        assertThat(listDoubts()).extracting(Doubt::note).containsExactlyInAnyOrderElementsOf(notes);
        DATABASE.passTime("1 hour");
        reconciler.limit = 3;
        assertThat(listDoubts()).hasSize(3);
    }

    @Test
    void replaysTheResultOfAWebhookThatCameFirst() throws Exception {
        Logs.take();
        for (boolean holds : List.of(false, true)) {
            assertThat(jobs.run("s", "k" + holds, 1, String.class, NOTED, claim -> {
                claim.tx().createStatement().execute(ClaimTest.INSERT);
                new Reconciler(DATABASE.source())
                    .confirmPaid(claim.scope, claim.key, "webhook", (tx, doubt, charge) -> Verdict.paid(charge));
                if (holds) {
                    claim.hold(claim.tx());
                }
                return "job";
            })).isEqualTo(new RunResult<>("webhook", true));
            assertThat(Logs.take()).containsOnlyOnce("rows were rolled back")
                .contains("stored response: key=\"k" + holds + "\"");
        }
        assertThat(DATABASE.count("orders")).isZero();
    }

    @Test
    void settlesTheKeyOfAFilter() throws Exception {
        IdempotencyGuard filter = IdempotencyGuard.scoped(pool, request -> "s");
        filter.claimTimeout = jobs.claimTimeout;
        filter.note = request -> Map.of("path", request.getRequestURI());
        assertThat(send(filter, "Accept", "*/*").getStatus()).isEqualTo(500);
        assertThat(Client.summarize(send(filter, "Accept", "text/html, image/gif"))).isEqualTo("409 outcome_unknown");
        for (MockHttpServletResponse page : List.of(send(filter, "Sec-Fetch-Mode", "navigate"),
                send(filter, "Accept", "text/html,application/xhtml+xml"))) {
            assertThat(page.getStatus() + page.getContentType()).startsWith("409text/html");
            assertThat(page.getContentAsString()).contains("Do not start again", "outcome_unknown");
        }
        filter.htmlRefusals = false;
        assertThat(Client.summarize(send(filter, "Sec-Fetch-Mode", "navigate"))).isEqualTo("409 outcome_unknown");
        assertThatIllegalArgumentException()
            .isThrownBy(() -> reconciler.confirmPaid("s", "k", 1, (tx, doubt, charge) -> Verdict.paid(charge)));
        reconciler.confirmPaid("s", "k", 1,
            (tx, doubt, charge) -> Verdict.paid(303, null).withHeader("Location", doubt.note().get("path")));
        assertThat(send(filter, "Accept", "*/*").getHeader("Location")).isEqualTo("/pay");
    }

    @Test
    void keepsOutOtherTenantsAndRoles() throws SQLException {
        crash("k", NOTED);
        DATABASE.passTime("2 minutes");
        new JdbcTemplate(pool).execute("CREATE SCHEMA globex; SET search_path = globex");
        assertThat(listDoubts()).isEmpty();
        assertThatThrownBy(() -> reconciler.confirmPaid("s", "k", 1, (tx, doubt, charge) -> Verdict.paid(charge)))
            .hasMessageContaining("another database schema");
        String role = DATABASE.name() + "_worker";
        new JdbcTemplate(pool)
            .execute("RESET search_path; CREATE ROLE %1$s IN ROLE payonce_app; SET ROLE %1$s".formatted(role));
        assertThatThrownBy(this::listDoubts).satisfies(denied ->
            DATABASE.jdbc().execute(denied.getMessage().split("run: ")[1].replace("ROLE", role)));
        assertThat(listDoubts()).hasSize(1);
    }

    private static MockHttpServletResponse send(Filter filter, String header, String value) throws Exception {
        MockHttpServletRequest request = new MockHttpServletRequest("POST", "/pay");
        request.addHeader("Idempotency-Key", "k");
        request.addHeader(header, value);
        MockHttpServletResponse response = new MockHttpServletResponse();
        filter.doFilter(request, response, (in, out) -> ((HttpServletResponse) out).setStatus(500));
        return response;
    }

    private List<Doubt> listDoubts() throws SQLException {
        List<Doubt> doubts = new ArrayList<>();
        reconciler.reconcile(Map.of(), doubts::add, (tx, doubt, found) -> Verdict.UNKNOWN);
        return doubts;
    }

    private String retry(String key) {
        return jobs.run("s", key, 1, String.class, NOTED, claim -> "ran").value();
    }

    /** Runs a job that writes and then throws, and returns its claim. */
    private Claim crash(String key, RunOptions options) {
        List<Claim> claims = new ArrayList<>();
        assertThatThrownBy(() -> jobs.run("s", key, 1, Void.class, options, claim -> {
            claims.add(claim);
            claim.tx().createStatement().execute(ClaimTest.INSERT);
            throw new IOException();
        })).isInstanceOf(IOException.class);
        return claims.get(0);
    }
}
