package io.github.payonce.spring;

import javax.sql.DataSource;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** Enables {@link Idempotent} and provides a {@link GuardTemplate}. */
@AutoConfiguration
@EnableConfigurationProperties(PayonceProperties.class)
public class PayonceAutoConfiguration {
    /** Unconditional, so that an annotated method fails, and does not run unguarded, where Spring MVC is absent. */
    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static IdempotentPostProcessor payoncePostProcessor() {
        return new IdempotentPostProcessor();
    }

    @Bean
    GuardTemplate payonceGuardTemplate(DataSource dataSource, PayonceProperties properties) {
        return new GuardTemplate(dataSource, properties);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
    static class Mvc {
        @Bean
        @Lazy(false)
        IdempotentHandlerAdapter payonceHandlerAdapter(ConfigurableApplicationContext context, GuardTemplate template) {
            return new IdempotentHandlerAdapter(context, template);
        }

        @Bean
        WebMvcConfigurer payonceClaimParameter() {
            return new ClaimParameter();
        }
    }
}
