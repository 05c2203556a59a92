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
