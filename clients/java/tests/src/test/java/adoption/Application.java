package adoption;

import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.ConfigDataApplicationContextInitializer;
import org.springframework.boot.test.context.runner.WebApplicationContextRunner;
import org.springframework.context.annotation.Bean;

/** The application under test. Each test adds the controller and one kind of {@link Orders}. */
@SpringBootConfiguration(proxyBeanMethods = false)
@EnableAutoConfiguration
class Application {
    /**
     * For tests that count connections after the context has closed. A larger pool opens a spare connection in the
     * background, and closing the context does not wait for it.
     */
    static final String ONE_CONNECTION = "payonce.pool-size=1";

    static WebApplicationContextRunner prepare(Class<?> orders, String... properties) {
        Logs.take();
        return new WebApplicationContextRunner().withInitializer(new ConfigDataApplicationContextInitializer())
            .withUserConfiguration(Application.class, OrdersController.class, orders).withPropertyValues(properties);
    }

    @Bean
    static Tenant tenants() {
        return new Tenant();
    }
}
