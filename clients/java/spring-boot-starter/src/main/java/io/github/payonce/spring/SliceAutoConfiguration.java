package io.github.payonce.spring;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Role;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** Configures the starter for a {@code @WebMvcTest}, which has no database. Only Spring Boot's test support imports it. */
@AutoConfiguration(after = PayonceAutoConfiguration.class)
@ConditionalOnMissingBean(IdempotentPostProcessor.class)
class SliceAutoConfiguration {
    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static IdempotentPostProcessor payonceSlicePostProcessor() {
        return new IdempotentPostProcessor(new IdempotentPostProcessor.Advice(method -> null, true));
    }

    @Bean
    WebMvcConfigurer payonceSliceClaimParameter() {
        return new ClaimParameter();
    }

    /** A template for controllers that call {@code once} or {@code hold}. If the test declares its own mock, that is used instead. */
    @Bean
    @ConditionalOnMissingBean
    GuardTemplate payonceSliceGuardTemplate(ApplicationContext context) {
        return new GuardTemplate(context, null, new PayonceProperties("guard", 1, null, null, null, null, null, true));
    }
}
