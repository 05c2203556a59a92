package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.IdempotencyGuard;
import io.github.payonce.guard.StoreResponses;
import io.github.payonce.guard.Verdict;
import io.github.payonce.spring.GuardTemplate;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.util.function.ThrowingConsumer;

/** Tests when a success is stored. late_commit_test.go has the statuses with which a filter may report a failure. */
class StoreResponsesTest extends OnTomcat {
    private static final String DOUBT = "409 outcome_unknown";

    @Autowired
    private PlatformTransactionManager transactions;

    /** The filter commits on its own, so only the response shows the failure. */
    @ParameterizedTest
    @CsvSource({
        "/pay, 201, throw, 500", "/pay, 201, sendError, 401", "/pay, 201, sendRedirect, 302",
        "/pay, 303, sendRedirect, 302", "/pay, 307, throw, 500", "/unannotated, 201, throw, 500",
        "/unannotated, 201, sendError, 401", "/unannotated, 201, sendRedirect, 302",
        "/forward, 201, throw, 500", "/forward, 201, sendError, 401"})
    void leavesTheKeyInDoubtIfAFilterFailsAfterASuccess(String route, int status, String failure, String summary)
            throws Exception {
        Filter failing = runAfterChain(response -> {
            switch (failure) {
                case "sendError" -> response.sendError(401);
                case "sendRedirect" -> response.sendRedirect("/error");
                default -> throw new IllegalStateException("the commit failed");
            }
        });
        filters = route.equals("/unannotated") ? List.of(failing, newGuard()) : List.of(failing);
        HttpResponse<byte[]> first = send(newRequest(route + "?status=" + status));
        assertThat(summarize(first)).isEqualTo(summary);
        assertThat(readText(first)).doesNotContain("paid");
        assertThat(Logs.take()).contains("register another StoreResponses", "its key is in doubt");
        filters = filters.subList(1, filters.size());
        assertThat(send(route + "?status=" + status)).isEqualTo(DOUBT);
        assertThat(readText(send(newRequest(route + "?other")))).contains("key_reused", "did not finish");
        assertThat(CHARGES).hasValue(1);
    }

    @Test
    void leavesTheKeyInDoubtIfAFilterInsideTheGuardCannotCommit() throws Exception {
        filters = List.of(newGuard(), (request, response, chain) -> {
            TransactionStatus open = transactions.getTransaction(null);
            chain.doFilter(request, response);
            transactions.commit(open);
        });
        assertThat(List.of(send(newFailingPath("/unannotated")), send("/unannotated?item=" + key)))
            .containsExactly("500", DOUBT);
        assertThat(CHARGES).hasValue(1);
    }

    @ParameterizedTest
    @CsvSource({"false, 201, 201 replay", "true, 500 outcome_unknown, 409 outcome_unknown"})
    void noticesTheCommitOfAnInterceptor(boolean fails, String first, String retry) throws Exception {
        filters = List.of((request, response, chain) -> {
            TransactionStatus open = transactions.getTransaction(null);
            afterCompletion = () -> transactions.commit(open);
            chain.doFilter(request, response);
        });
        String path = fails ? newFailingPath("/pay") : "/pay";
        assertThat(List.of(send(path), send(path))).containsExactly(first, retry);
        assertThat(CHARGES).hasValue(1);
    }

    @Test
    void storesADeclineAtOnce() throws Exception {
        filters = List.of(runAfterChain(response -> {
            throw new IllegalStateException("the commit failed");
        }), (request, response, chain) -> chain.doFilter(request, new MockHttpServletResponse()));
        assertThat(send("/pay?status=402")).isEqualTo("500");
        filters = List.of();
        assertThat(send("/pay?status=402")).isEqualTo("402 replay");
    }

    @Test
    void storesAtTheInnermostMarker() throws Exception {
        filters = List.of((request, response, chain) -> {
            chain.doFilter(request, new MockHttpServletResponse());
            ((HttpServletResponse) response).sendError(504);
        }, new StoreResponses());
        assertThat(send("/pay")).isEqualTo("504");
        filters = List.of();
        assertThat(send("/pay")).isEqualTo("201 replay");
    }

    @Test
    void replacesAResponseThatCouldNotBeStored(@Autowired GuardTemplate guard) throws Exception {
        filters = List.of(runAfterChain(response -> {
            guard.reconciler().confirmPaid("shop", key, "webhook", (tx, doubt, charge) -> Verdict.paid(200, charge));
            response.addHeader("Set-Cookie", "later=1");
        }), NeighborsTest.CORS, NeighborsTest.COMPRESS);
        HttpResponse<byte[]> response = send(newRequest("/noted").header("Origin", "https://shop.example"));
        assertThat(summarize(response) + " " + readText(response)).isEqualTo("200 replay \"webhook\"");
        assertThat(response.headers().map()).containsEntry("Set-Cookie", List.of("later=1"))
            .containsEntry("Access-Control-Allow-Origin", List.of("*"))
            .doesNotContainKeys("Content-Encoding", "Location");
    }

    @ParameterizedTest
    @CsvSource({"/pay, 307", "/pay, 308", "/unannotated, 307", "/unannotated, 308"})
    void storesTheRedirectOfAHandler(String route, int status) throws Exception {
        filters = route.equals("/pay") ? List.of() : List.of(newGuard());
        String path = route + "?status=" + status;
        assertThat(List.of(send(path), send(path))).containsExactly(String.valueOf(status), status + " replay");
        assertThat(CHARGES).hasValue(1);
    }

    /** The guard cannot tell this redirect from that of a servlet which has charged, unless the claim is released. */
    @ParameterizedTest
    @CsvSource({"false, 308 replay, 422 key_reused", "true, 308, 201"})
    void storesASlashRedirectUnlessItsClaimIsReleased(boolean releases, String retry, String next) throws Exception {
        filters = List.of(newGuard(), (request, response, chain) -> {
            if (!((HttpServletRequest) request).getRequestURI().endsWith("/")) {
                chain.doFilter(request, response);
                return;
            }
            ((HttpServletResponse) response).setStatus(308);
            ((HttpServletResponse) response).setHeader("Location", "/unannotated");
            if (releases) {
                Claim.of((HttpServletRequest) request).release();
            }
        });
        assertThat(List.of(send("/unannotated/"), send("/unannotated/"), send("/unannotated")))
            .containsExactly("308", retry, next);
    }

    @ParameterizedTest
    @ValueSource(ints = {201, 402})
    void sendsTheBodyOfAServletThatForwards(int status) throws Exception {
        filters = List.of(newGuard(), (request, response, chain) ->
            request.getRequestDispatcher("/unannotated").forward(request, response));
        for (String replayed : List.of("", " replay")) {
            HttpResponse<byte[]> response = send(newRequest("/?status=" + status).header("Accept", "application/json"));
            assertThat(summarize(response)).isEqualTo(status + replayed);
            assertThat(readText(response)).isEqualTo(Shop.RECEIPT);
            assertThat(response.headers().firstValue("Content-Type")).hasValue("application/json");
        }
        assertThat(CHARGES).hasValue(1);
    }

    /** A filter stops waiting for the handler's thread, as a timeout does. */
    @ParameterizedTest
    @CsvSource({"false, 409 outcome_unknown", "true, 200 replay"})
    void keepsTheKeyOfAHandlerThatOutlastsItsRequest(boolean hasInnerMarker, String retry) throws Exception {
        filters = List.of(newGuard());
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Void> resumed = new CompletableFuture<>();
        FilterChain guarded = (in, out) -> newGuard().doFilter(in, out, (request, response) -> {
            started.complete(null);
            resumed.join();
        });
        MockHttpServletRequest request = newMockRequest();
        FutureTask<Void> work = new FutureTask<>(() -> {
            Filter inner = hasInnerMarker ? new StoreResponses() : (in, out, chain) -> chain.doFilter(in, out);
            inner.doFilter(request, new MockHttpServletResponse(), guarded);
            return null;
        });
        new StoreResponses().doFilter(request, new MockHttpServletResponse(), (in, out) -> {
            new Thread(work).start();
            started.join();
            ((HttpServletResponse) out).sendError(504);
        });
        assertThat(send("/unannotated")).isEqualTo("409 key_in_progress");
        resumed.complete(null);
        work.get();
        assertThat(Logs.take().contains("register another StoreResponses")).isEqualTo(!hasInnerMarker);
        assertThat(send("/unannotated")).isEqualTo(retry);
        assertThat(CHARGES).hasValue(0);
    }

    @Test
    void runsNoServletWithoutTheMarkerOutsideATest() throws Exception {
        FutureTask<Void> request = new FutureTask<>(() -> {
            newGuard().doFilter(newMockRequest(), new MockHttpServletResponse(), (in, out) -> CHARGES.set(1));
            return null;
        });
        new Thread(request).start();
        assertThatThrownBy(request::get).hasMessageContaining("new StoreResponses()");
        assertThat(CHARGES).hasValue(0);
        assertThat(DATABASE.count("guard.idempotency_keys WHERE key = '" + key + "'")).isZero();
    }

    private String newFailingPath(String route) {
        DATABASE.jdbc().update("INSERT INTO orders (item) VALUES (?)", key);
        return route + "?item=" + key;
    }

    private MockHttpServletRequest newMockRequest() {
        MockHttpServletRequest request = new MockHttpServletRequest("POST", "/unannotated");
        request.addHeader("Idempotency-Key", key);
        return request;
    }

    private static Filter newGuard() {
        IdempotencyGuard guard = IdempotencyGuard.scoped(DATABASE.source(), request -> "shop");
        guard.claimTimeout = Duration.ofSeconds(30);
        return guard;
    }

    private static Filter runAfterChain(ThrowingConsumer<HttpServletResponse> step) {
        return (request, response, chain) -> {
            chain.doFilter(request, response);
            step.accept((HttpServletResponse) response);
        };
    }
}
