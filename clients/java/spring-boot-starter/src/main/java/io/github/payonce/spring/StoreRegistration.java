package io.github.payonce.spring;

import io.github.payonce.guard.StoreResponses;
import jakarta.servlet.DispatcherType;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.core.PriorityOrdered;

/** Registers {@link StoreResponses}. As a PriorityOrdered, it comes even before filters of the highest precedence. */
final class StoreRegistration extends FilterRegistrationBean<StoreResponses> implements PriorityOrdered {
    StoreRegistration() {
        super(new StoreResponses());
        setName("payonceStoreResponses");
        setOrder(HIGHEST_PRECEDENCE);
        setDispatcherTypes(DispatcherType.REQUEST, DispatcherType.ASYNC);
    }
}
