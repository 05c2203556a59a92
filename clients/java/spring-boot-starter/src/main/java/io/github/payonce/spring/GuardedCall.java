package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Exchange;
import io.github.payonce.guard.GuardTesting;
import jakarta.servlet.http.HttpServletRequest;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/** The call of a guarded controller method in one request. It claims the key just before the method runs. */
final class GuardedCall {
    static final String ATTRIBUTE = GuardedCall.class.getName();

    private final GuardedRoute route;
    private final Exchange exchange;
    private boolean reached;
    private boolean claimed;
    private boolean inside;

    GuardedCall(GuardedRoute route, Exchange exchange) {
        this.route = route;
        this.exchange = exchange;
    }

    /** Returns the guarded call of the current request. Returns null if this thread is not inside {@link IdempotentHandlerAdapter}. */
    static GuardedCall findCurrent() {
        RequestAttributes request = RequestContextHolder.getRequestAttributes();
        return request != null && request.getAttribute(ATTRIBUTE, RequestAttributes.SCOPE_REQUEST) instanceof GuardedCall call ? call : null;
    }

    boolean isClaimed() {
        return claimed;
    }

    /** Returns whether the controller method was skipped because the guard is sending a replay or an error. */
    boolean isSkipped() {
        return reached && !claimed;
    }

    Object invoke(MethodInvocation invocation) throws Throwable {
        if (inside) {
            return invocation.proceed(); // One guarded method calls another, under the same claim.
        }
        if (isSkipped()) {
            throw new SkippedCallException(); // An aspect is retrying a call that the guard has already skipped.
        }
        if (reached) {
            throw new IllegalStateException("an @Idempotent method cannot run twice in one request");
        }
        HttpServletRequest request = exchange.request();
        Object[] arguments = invocation.getArguments();
        boolean isStandIn = GuardTesting.isStandInActive();
        DataSource pool = isStandIn ? null : route.setup().findPool();
        SpringTransaction transaction = route.setup().newTransaction(pool);
        String scope = isStandIn ? GuardTesting.checkScope(() -> route.findScope(request, arguments)) : route.findScope(request, arguments);
        exchange.attachNote(route.findNote(request, arguments));
        claimed = exchange.open(route.setup().newGuard(pool), scope, route.findKey(request, arguments), route.findFingerprint(arguments), transaction);
        reached = true;
        if (!claimed) {
            throw new SkippedCallException();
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
                transaction.flushEntities(); // Flush now, so that a constraint violation reaches the application's exception handlers.
            }
            return result;
        } catch (Throwable e) {
            exchange.fail(); // Record the failure here, because an outer aspect may turn the exception into a return value.
            throw e;
        } finally {
            inside = false;
        }
    }
}
