package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.payonce.spring.SkippedCallException;
import jakarta.servlet.http.HttpServletResponse;
import java.util.ArrayList;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.aspectj.lang.ProceedingJoinPoint;
import org.aspectj.lang.annotation.After;
import org.aspectj.lang.annotation.AfterReturning;
import org.aspectj.lang.annotation.AfterThrowing;
import org.aspectj.lang.annotation.Around;
import org.aspectj.lang.annotation.Aspect;
import org.aspectj.lang.annotation.Before;
import org.junit.jupiter.api.Test;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.MatchAlwaysTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/**
 * The application's own aspects still run when the guard replays or rejects a request, and so does their cleanup. They
 * cannot change the guard's response.
 */
class AspectsTest {
    private static final String CREATE = "execution(* adoption.OrdersController.create(..))";
    private static final List<String> SEEN = new ArrayList<>();

    @Test
    void cleansUpAndLogsOnlyRealFailures() {
        Application.prepare(OrdersInTable.class, Database.createWithGuard().listProperties("spring.datasource")).withBean(Audit.class).run(context -> {
            Client client = new Client(context);
            expect(client, "k", "tea", "201", "before", "returned", "after", "continued");
            expect(client, "k", "tea", "201 replay", "before", "threw", "after", "caught");
            expect(client, "k", "coffee", "422 key_reused", "before", "threw", "after", "caught");
            expect(client, null, "tea", "400 idempotency_key_missing", "before", "threw", "after", "caught");
            expect(client, "other", "throw", "502", "before", "threw", "logged", "after", "caught");
            client.expect("/orders", "k", "forbidden", "403");
        });
    }

    @Test
    void keepsAReplayFromAnAspectThatCatchesEverything() {
        Application.prepare(OrdersInTable.class, Database.createWithGuard().listProperties("spring.datasource")).withBean(Fallback.class).run(context -> {
            Client client = new Client(context);
            MockHttpServletResponse first = client.send("/orders", "k", "{\"item\":\"tea\"}");
            MockHttpServletResponse replay = client.send("/orders", "k", "{\"item\":\"tea\"}");
            assertThat(Client.summarize(replay)).isEqualTo("201 replay");
            assertThat(replay.getContentAsString()).isEqualTo(first.getContentAsString());
            assertThat(replay.getHeaderNames()).doesNotContain("Failure", "Fallback");
            client.expect("/orders", "k", "coffee", "422 key_reused");
        });
    }

    @Test
    void callsATransactionalProxyWithoutATarget() {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInAdvice.class, database.listProperties("spring.datasource")).run(context -> {
            new Client(context).expect("/orders", "k", "tea", "201", "201 replay");
            assertThat(database.count("orders")).isEqualTo(1);
        });
    }

    private static void expect(Client client, String key, String item, String summary, String... seen) throws Exception {
        SEEN.clear();
        client.expect("/orders", key, item, summary);
        assertThat(SEEN).as(summary).containsExactly(seen);
    }

    /** Implements an interface with advice alone, as a library of declarative repositories may. */
    static class OrdersInAdvice {
        @Bean
        static Orders orders(TransactionManager manager, JdbcTemplate jdbc) {
            ProxyFactory proxy = new ProxyFactory(Orders.class,
                new TransactionInterceptor(manager, new MatchAlwaysTransactionAttributeSource()));
            proxy.addAdvice((MethodInterceptor) call -> {
                new OrdersInTable(jdbc).add((String) call.getArguments()[0]);
                return null;
            });
            return (Orders) proxy.getProxy();
        }
    }

    @Aspect
    static class Audit {
        @Around(CREATE)
        public Object authorizeAndLog(ProceedingJoinPoint call) throws Throwable {
            if (((OrdersController.Order) call.getArgs()[0]).item().equals("forbidden")) {
                return ResponseEntity.status(403).build();
            }
            try {
                Object result = call.proceed();
                SEEN.add("continued");
                return result;
            } catch (Exception e) {
                SEEN.add("caught");
                throw e;
            }
        }

        @Before(CREATE)
        public void logCall() {
            SEEN.add("before");
        }

        @AfterReturning(CREATE)
        public void logSuccess() {
            SEEN.add("returned");
        }

        @AfterThrowing(pointcut = CREATE, throwing = "error")
        public void logFailure(Throwable error) {
            SEEN.add("threw");
            if (!(error instanceof SkippedCallException)) {
                SEEN.add("logged");
            }
        }

        @After(CREATE)
        public void cleanUp() {
            SEEN.add("after");
        }
    }

    @Aspect
    static class Fallback {
        private final HttpServletResponse response;

        Fallback(HttpServletResponse response) {
            this.response = response;
        }

        @Around(CREATE)
        public Object retryOrReplace(ProceedingJoinPoint call) {
            for (int i = 0; i < 2; i++) {
                try {
                    return call.proceed();
                } catch (Throwable e) {
                    assertThat(e).isInstanceOf(SkippedCallException.class);
                    response.setHeader("Failure", e.toString());
                }
            }
            return ResponseEntity.status(500).header("Fallback", "yes").body("sorry");
        }
    }
}
