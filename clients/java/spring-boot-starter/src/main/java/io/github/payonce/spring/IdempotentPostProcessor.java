package io.github.payonce.spring;

import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;

/** Appends the guard to a controller's advice, so that it runs after method security and the application's aspects, whatever their order. */
final class IdempotentPostProcessor extends AbstractBeanFactoryAwareAdvisingPostProcessor {
    static final MethodInterceptor ADVICE = invocation -> GuardedCall.findCurrent(invocation.getMethod()).invoke(invocation);
    private static final long serialVersionUID = 1;

    IdempotentPostProcessor() {
        advisor = new DefaultPointcutAdvisor(new AnnotationMatchingPointcut(null, Idempotent.class, true), ADVICE);
        setProxyTargetClass(true);
    }
}
