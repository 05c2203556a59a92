package io.github.payonce.spring;

import io.github.payonce.guard.Classifier;
import io.github.payonce.guard.Route;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.beans.BeanWrapper;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.ApplicationContext;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.ReflectivePropertyAccessor;
import org.springframework.expression.spel.support.StandardEvaluationContext;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.util.Assert;
import org.springframework.web.method.HandlerMethod;

/** The {@link Idempotent} annotation of one handler, resolved and validated at startup. */
final class GuardedRoute {
    private final ApplicationContext context;
    private final DataSource dataSource;
    private final Route options;
    private final List<String> parameters;
    private final SpelExpression scope;
    private final SpelExpression key;
    private final PlatformTransactionManager manager;
    private final DefaultTransactionDefinition definition = new DefaultTransactionDefinition();
    /** Shared between requests, because it caches its look-ups. */
    private final ReflectivePropertyAccessor accessor = new ReflectivePropertyAccessor();

    GuardedRoute(HandlerMethod handler, ApplicationContext context, DataSource dataSource) {
        this.context = context;
        this.dataSource = dataSource;
        Idempotent annotation = Objects.requireNonNull(handler.getMethodAnnotation(Idempotent.class));
        String[] names = new DefaultParameterNameDiscoverer().getParameterNames(handler.getMethod());
        parameters = names == null ? List.of() : List.of(names);
        scope = parseExpression(annotation.scope());
        key = annotation.key().isEmpty() ? null : parseExpression(annotation.key());
        options = new Route(annotation.recovers(), annotation.optional(), parseDuration(annotation.lease()), parseDuration(annotation.ttl()),
            annotation.limit(), List.of(annotation.store()), findClassifier(annotation.classify()), false, annotation.durableClaim());
        Assert.state(options.lease().compareTo(options.ttl()) <= 0, "the lease is longer than the ttl");
        Assert.state(annotation.transaction() || annotation.isolation() == Isolation.DEFAULT, "isolation needs transaction = true");
        manager = annotation.transaction() ? findManager() : null;
        definition.setName(handler.toString());
        definition.setIsolationLevel(annotation.isolation().value());
        // Joining an outer transaction would report a commit that has not happened.
        definition.setPropagationBehavior(DefaultTransactionDefinition.PROPAGATION_REQUIRES_NEW);
    }

    Route options() {
        return options;
    }

    SpringTransaction newTransaction() {
        if (manager == null) {
            return null;
        }
        return !options.needsDurableClaim() && NestedTestTransaction.isInTest(dataSource)
            ? new NestedTestTransaction(manager, dataSource) : new SpringTransaction(manager, definition, dataSource);
    }

    String findScope(HttpServletRequest request, Object[] arguments) {
        return evaluate(scope, request, arguments);
    }

    Supplier<String> findKey(HttpServletRequest request, Object[] arguments) {
        return key == null ? null : () -> evaluate(key, request, arguments);
    }

    private String evaluate(SpelExpression expression, HttpServletRequest request, Object[] arguments) {
        StandardEvaluationContext variables = new StandardEvaluationContext(request);
        variables.setPropertyAccessors(List.of(accessor));
        variables.setBeanResolver(new BeanFactoryResolver(context));
        for (int i = 0; i < parameters.size(); i++) {
            variables.setVariable(parameters.get(i), arguments[i]);
        }
        Object value = expression.getValue(variables);
        // The text of any other object may differ between retries, or be the same for all callers.
        Assert.state(value == null || value instanceof CharSequence || value instanceof Number || value instanceof UUID,
            () -> "the expression " + expression.getExpressionString() + " must give a string, a number or a UUID");
        return value == null ? null : value.toString();
    }

    private SpelExpression parseExpression(String text) {
        SpelExpression expression = new SpelExpressionParser().parseRaw(text);
        checkVariables(expression.getAST());
        return expression;
    }

    /** An unknown variable is null, which would leave a route with an optional key unguarded. */
    private void checkVariables(SpelNode node) {
        if (node instanceof VariableReference) {
            String name = node.toStringAST().substring(1);
            Assert.state(parameters.contains(name) || name.equals("root") || name.equals("this"),
                "#" + name + " is not a parameter; check its name, and compile with -parameters");
        }
        for (int i = 0; i < node.getChildCount(); i++) {
            checkVariables(node.getChild(i));
        }
    }

    private Duration parseDuration(String text) {
        Duration time = DurationStyle.detectAndParse(context.getEnvironment().resolveRequiredPlaceholders(text), ChronoUnit.SECONDS);
        Assert.state(time.toMillis() > 0, "the duration " + text + " is not positive");
        return time;
    }

    private <T extends Classifier> Classifier findClassifier(Class<T> type) {
        return type == Classifier.class ? null
            : context.getBeanProvider(type).getIfAvailable(() -> context.getAutowireCapableBeanFactory().createBean(type));
    }

    private PlatformTransactionManager findManager() {
        PlatformTransactionManager found = context.getBean(PlatformTransactionManager.class);
        BeanWrapper properties = new BeanWrapperImpl(found); // The JDBC and JPA managers share no interface for this.
        Assert.state(properties.isReadableProperty("dataSource") && properties.getPropertyValue("dataSource") == dataSource,
            "the primary transaction manager does not manage the primary DataSource");
        return found;
    }
}
