package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Exchange;
import io.github.payonce.guard.GuardTesting;
import jakarta.servlet.http.HttpServletRequest;
import java.sql.Connection;
import java.util.Map;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/** The call of a guarded controller method in one request. It claims the key just before the method runs. */
final class GuardedCall {
    static final String ATTRIBUTE = GuardedCall.class.getName();
    private static final Map<Integer, String> LEVELS = Map.of(
        TransactionDefinition.ISOLATION_REPEATABLE_READ, "repeatable read", TransactionDefinition.ISOLATION_SERIALIZABLE, "serializable");

    private final GuardedRoute route;
    private final Exchange exchange;
    private SpringTransaction transaction;
    private boolean reached;
    private boolean claimed;
    private boolean inside;

    GuardedCall(GuardedRoute route, Exchange exchange) {
        this.route = route;
        this.exchange = exchange;
    }

    /** Returns null unless the handler adapter is running on this thread. */
    static GuardedCall findCurrent() {
        RequestAttributes request = RequestContextHolder.getRequestAttributes();
        return request != null && request.getAttribute(ATTRIBUTE, RequestAttributes.SCOPE_REQUEST) instanceof GuardedCall call ? call : null;
    }

    boolean isClaimed() {
        return claimed;
    }

    /** Returns whether the guard responds instead of the method, with a replay or a problem. */
    boolean isSkipped() {
        return reached && !claimed;
    }

    Object invoke(MethodInvocation invocation) throws Throwable {
        if (inside) {
            return invocation.proceed(); // One guarded method calls another, under the same claim.
        }
        if (reached) {
            throw new IllegalStateException("an @Idempotent method cannot run twice in one request");
        }
        HttpServletRequest request = exchange.request();
        Object[] arguments = invocation.getArguments();
        boolean isStandIn = GuardTesting.isStandInActive();
        DataSource pool = isStandIn ? null : route.findPool();
        transaction = route.newTransaction(pool);
        String scope = isStandIn ? GuardTesting.checkScope(() -> route.findScope(request, arguments)) : route.findScope(request, arguments);
        claimed = exchange.open(route.newGuard(pool), scope, route.findKey(request, arguments), route.findFingerprint(arguments), transaction);
        reached = true;
        if (!claimed) {
            throw new SkippedException();
        }
        Class<?>[] types = invocation.getMethod().getParameterTypes();
        for (int i = 0; i < types.length; i++) {
            if (types[i] == Claim.class) {
                arguments[i] = Claim.of(request);
            }
        }
        inside = true;
        try {
            Object result = invocation.proceed();
            if (transaction != null) {
                transaction.flushEntities(); // A violated constraint must reach the application's exception handlers.
            }
            return result;
        } catch (Throwable e) {
            exchange.fail(); // Here, because an aspect may turn the exception into a return value.
            throw e;
        } finally {
            inside = false;
        }
    }

    /** Runs a Transactional method that Spring has given a separate transaction, or has joined to the route's. */
    Object runService(MethodInvocation invocation, TransactionDefinition wanted) throws Throwable {
        if (!inside || transaction == null) {
            return invocation.proceed();
        }
        if (!transaction.isSuspended()) {
            String level = LEVELS.get(wanted.getIsolationLevel());
            if (level != null && !exchange.raiseIsolation(level)) {
                route.warnOnce(invocation.getMethod() + " asks for the isolation level " + level
                    + ", but joins a weaker transaction that has begun; set the route's option isolation");
            }
            return invocation.proceed();
        }
        Connection separate = transaction.findSeparateConnection();
        Runnable stop = separate == null ? () -> { } : exchange.watchForSelfWait(separate);
        try {
            return invocation.proceed();
        } finally {
            stop.run();
        }
    }

    /** Unwinds to the handler adapter. A return value would have to suit the method's type and its aspects. */
    private static final class SkippedException extends RuntimeException {
        private static final long serialVersionUID = 1;

        SkippedException() {
            super("payonce responds to this request without running its handler", null, false, false);
        }
    }
}
