package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.GuardTesting;
import java.lang.reflect.Method;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.LogFactory;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;

/**
 * Adds the guard as the last advice on a controller's proxy, so that it runs after method security and the application's aspects, whatever their
 * order.
 */
final class IdempotentPostProcessor extends AbstractBeanFactoryAwareAdvisingPostProcessor {
    private static final long serialVersionUID = 1;

    IdempotentPostProcessor(Advice advice) {
        advisor = new DefaultPointcutAdvisor(new AnnotationMatchingPointcut(null, Idempotent.class, true), advice);
        setProxyTargetClass(true);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        Object result = super.postProcessAfterInitialization(bean, name);
        if (result instanceof Advised proxy && !proxy.isFrozen()) {
            ServiceAdvice.adapt(proxy);
        }
        return result;
    }

    /** The part of the handler adapter that this class needs. It is an interface so that an application without Spring MVC can load this class. */
    interface Routes {
        /** Returns null for a method without a route. */
        GuardedRoute findRoute(Method method);
    }

    /** isSlice is true in a {@code @WebMvcTest}, which loads Spring MVC alone and has no guard. */
    record Advice(Routes routes, boolean isSlice) implements MethodInterceptor {
        @Override
        public Object invoke(MethodInvocation invocation) throws Throwable {
            GuardedCall call = GuardedCall.findCurrent();
            if (call != null) {
                return call.invoke(invocation);
            }
            Method method = invocation.getMethod();
            if (GuardTesting.isStandInActive()) {
                return StandInCall.invoke(invocation, routes.findRoute(method));
            }
            String cause = "the @Idempotent method " + method
                + (isSlice ? " is not guarded in a test slice" : " was called directly or under standaloneSetup, so it cannot be guarded")
                + "; in a test, use @WithStandInClaim";
            if (!isSlice || List.of(method.getParameterTypes()).contains(Claim.class)) {
                throw new IllegalStateException(cause);
            }
            LogFactory.getLog(Idempotent.class).warn(cause);
            return invocation.proceed();
        }
    }
}
