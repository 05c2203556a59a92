package io.github.payonce.spring;

import java.lang.reflect.Method;
import java.util.function.BiPredicate;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.MethodMatcher;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.interceptor.BeanFactoryTransactionAttributeSourceAdvisor;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/** Passes calls of Transactional methods to {@link SpringTransaction#runService} while a guarded route or job has a transaction open. */
record ServiceAdvice(TransactionAttributeSource attributes) implements MethodInterceptor {
    /**
     * Changes the interceptors of a Spring proxy in two ways. For a guarded method, the guard is made to run before Spring's transaction
     * interceptor, so that the method joins the route's transaction. For every Transactional method, a ServiceAdvice is added right after the
     * transaction interceptor.
     */
    static void adapt(Advised proxy) {
        Class<?> type = AopUtils.getTargetClass(proxy);
        for (Advisor advisor : proxy.getAdvisors()) {
            if (advisor instanceof BeanFactoryTransactionAttributeSourceAdvisor own && own.getAdvice() instanceof TransactionInterceptor interceptor
                    && interceptor.getTransactionAttributeSource() != null) {
                MethodMatcher isTransactional = own.getPointcut().getMethodMatcher();
                Advisor inside = advise(interceptor, (method, target) -> isTransactional.matches(method, target) && isGuarded(method, target));
                if (AopUtils.canApply(inside, type)) {
                    proxy.replaceAdvisor(own, advise(interceptor, (method, target) -> isTransactional.matches(method, target) && !isGuarded(method, target)));
                    proxy.addAdvisor(inside);
                }
            }
        }
        Advisor[] advisors = proxy.getAdvisors();
        for (int i = advisors.length - 1; i >= 0; i--) { // There may be several, because a Spring Data repository adds its own.
            if (advisors[i] instanceof PointcutAdvisor own && own.getAdvice() instanceof TransactionInterceptor interceptor
                    && interceptor.getTransactionAttributeSource() != null) {
                proxy.addAdvisor(i + 1, new DefaultPointcutAdvisor(own.getPointcut(), new ServiceAdvice(interceptor.getTransactionAttributeSource())));
            }
        }
    }

    @Override
    public Object invoke(MethodInvocation invocation) throws Throwable {
        SpringTransaction transaction = SpringTransaction.findCurrent();
        if (transaction == null) {
            return invocation.proceed();
        }
        Object target = invocation.getThis(); // It is null if the proxy's own advice implements the method.
        Class<?> type = target == null ? null : AopUtils.getTargetClass(target);
        TransactionDefinition wanted = attributes.getTransactionAttribute(invocation.getMethod(), type);
        return wanted == null ? invocation.proceed() : transaction.runService(invocation, wanted);
    }

    private static boolean isGuarded(Method method, Class<?> type) {
        return AnnotatedElementUtils.hasAnnotation(AopUtils.getMostSpecificMethod(method, type), Idempotent.class);
    }

    private static Advisor advise(Advice advice, BiPredicate<Method, Class<?>> applies) {
        return new StaticMethodMatcherPointcutAdvisor(advice) {
            private static final long serialVersionUID = 1;

            @Override
            public boolean matches(Method method, Class<?> type) {
                return applies.test(method, type);
            }
        };
    }
}
