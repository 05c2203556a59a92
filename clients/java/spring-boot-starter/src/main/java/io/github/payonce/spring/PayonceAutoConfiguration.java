package io.github.payonce.spring;

import javax.sql.DataSource;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ApplicationContext;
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
    /** This bean is registered even without Spring MVC. An annotated method then throws instead of running unguarded. */
    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static IdempotentPostProcessor payoncePostProcessor(ObjectProvider<IdempotentPostProcessor.Routes> routes) {
        return new IdempotentPostProcessor(new IdempotentPostProcessor.Advice(
            method -> routes.stream().findAny().map(found -> found.findRoute(method)).orElse(null), false));
    }

    @Bean
    GuardTemplate payonceGuardTemplate(ApplicationContext context, ObjectProvider<DataSource> dataSource, PayonceProperties properties) {
        return new GuardTemplate(context, dataSource.getIfAvailable(), properties);
    }

    /** Installs the SQL at startup. It is for applications that use spring.sql.init, whose parser would corrupt the guard's script. */
    @Bean
    @Lazy(false)
    @ConditionalOnProperty(name = "payonce.initialize-schema", havingValue = "true")
    InitializingBean payonceSchemaInitializer(GuardTemplate template) {
        return () -> template.pools().install(template.context().getEnvironment().getProperty("payonce.role"));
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
        StoreRegistration payonceStoreResponses() {
            return new StoreRegistration();
        }

        @Bean
        WebMvcConfigurer payonceClaimParameter() {
            return new ClaimParameter();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springdoc.core.customizers.GlobalOperationCustomizer")
    static class Springdoc {
        @Bean
        OpenApiCustomizer payonceOpenApiCustomizer() {
            return new OpenApiCustomizer();
        }
    }
}
