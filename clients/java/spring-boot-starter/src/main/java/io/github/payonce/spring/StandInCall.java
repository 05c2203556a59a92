package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.GuardTesting;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.http.ResponseEntity;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;
import org.springframework.web.servlet.HandlerMapping;

/** Runs a guarded method in a test that bypasses the handler adapter: a {@code @WebMvcTest}, MockMvc's standaloneSetup, or a direct call. */
final class StandInCall {
    private static final ScopedValue<Claim> RUNNING = ScopedValue.newInstance();

    private StandInCall() {
    }

    /** Runs the method with a fake claim. {@code route} is null in a {@code @WebMvcTest}, which has no transactions. */
    static Object invoke(MethodInvocation invocation, GuardedRoute route) throws Throwable {
        if (RUNNING.isBound()) {
            return invocation.proceed(); // One guarded method calls another, under the same claim.
        }
        ServletRequestAttributes current = RequestContextHolder.getRequestAttributes() instanceof ServletRequestAttributes found ? found : null;
        SpringTransaction transaction = route == null ? null : route.setup().newTransaction(null);
        try {
            Claim standIn = GuardTesting.newClaim(current == null ? null : current.getRequest().getHeader("Idempotency-Key"), false,
                transaction == null ? null : transaction.begin(null));
            boolean isHandler = current != null && current.getRequest().getAttribute(HandlerMapping.BEST_MATCHING_HANDLER_ATTRIBUTE) != null;
            Claim claim = passClaim(invocation, standIn, !isHandler);
            if (current != null) {
                current.getRequest().setAttribute(Claim.class.getName(), claim);
            }
            if (transaction == null) {
                return ScopedValue.where(RUNNING, claim).call(invocation::proceed);
            }
            transaction.attach(claim);
            Object result = ScopedValue.where(RUNNING, claim).call(invocation::proceed);
            if (GuardTesting.readDeclaredResult(claim) == null && !(result instanceof ResponseEntity<?> entity && entity.getStatusCode().isError())) {
                transaction.flush();
                transaction.commit();
            }
            return result;
        } finally {
            if (transaction != null) {
                transaction.close();
            }
        }
    }

    /**
     * Sets the method's Claim argument, and returns it. If the test passed its own claim, that claim is kept. A null argument, or the empty claim
     * that Spring MVC creates, is replaced with {@code standIn}.
     */
    private static Claim passClaim(MethodInvocation invocation, Claim standIn, boolean isDirect) {
        Claim claim = standIn;
        Object[] arguments = invocation.getArguments();
        Class<?>[] types = invocation.getMethod().getParameterTypes();
        for (int i = 0; i < types.length; i++) {
            if (types[i] == Claim.class) {
                claim = arguments[i] instanceof Claim own && (isDirect || own.key != null) ? own : standIn;
                arguments[i] = claim;
            }
        }
        return claim;
    }
}
