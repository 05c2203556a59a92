package io.github.payonce.spring;

import io.github.payonce.guard.Classifier;
import io.github.payonce.guard.Fingerprint;
import io.github.payonce.guard.Route;
import io.github.payonce.guard.Values;
import io.github.payonce.guard.Waiting;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.BeanUtils;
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
import org.springframework.transaction.annotation.Isolation;
import org.springframework.util.Assert;
import org.springframework.web.method.HandlerMethod;

/** The {@link Idempotent} annotation of one handler, resolved and validated at startup. */
final class GuardedRoute {
    private static final String USER = "remoteUser";

    private final ApplicationContext context;
    private final GuardTemplate template;
    private final Tenants tenants;
    private final String name;
    private final WorkSetup setup;
    private final Duration waitFor;
    private final Route options;
    private final List<String> parameters;
    private final SpelExpression scope;
    private final SpelExpression key;
    private final SpelExpression note;
    private final Function<Object[], Fingerprint> fingerprint;
    private final AtomicBoolean warned = new AtomicBoolean();
    /** Shared between requests, because it caches its look-ups. */
    private final ReflectivePropertyAccessor accessor = new ReflectivePropertyAccessor();

    GuardedRoute(HandlerMethod handler, GuardTemplate template) {
        this.template = template;
        context = template.context();
        tenants = template.tenants();
        name = handler.toString();
        Idempotent annotation = Objects.requireNonNull(handler.getMethodAnnotation(Idempotent.class));
        String[] names = new DefaultParameterNameDiscoverer().getParameterNames(handler.getMethod());
        parameters = names == null ? List.of() : List.of(names);
        Assert.state(!annotation.scope().isEmpty() || !tenants.areInHibernate(), "with Hibernate's multi-tenancy, "
            + "users of two tenants could get each other's responses; set scope = \"{@tenants.current(), remoteUser}\""
            + ", or scope = \"remoteUser\" if user names are unique across tenants");
        scope = parseExpression(annotation.scope().isEmpty() ? USER : annotation.scope());
        key = annotation.key().isEmpty() ? null : parseExpression(annotation.key());
        note = annotation.note().isEmpty() ? null : parseExpression(annotation.note());
        fingerprint = parseFingerprint(annotation.fingerprint());
        options = new Route(annotation.recovers(), annotation.optional(), parseDuration(annotation.lease()), parseDuration(annotation.ttl()),
            annotation.limit(), List.of(annotation.store()), findClassifier(annotation.classify()), annotation.durableClaim());
        Assert.state(options.lease().compareTo(options.ttl()) <= 0, "the lease is longer than the ttl");
        Assert.state(annotation.transaction() || annotation.isolation() == Isolation.DEFAULT, "isolation needs transaction = true");
        Assert.state(options.lease().toMillis() > 0, "the lease is not positive");
        waitFor = parseDuration(annotation.waitFor());
        setup = new WorkSetup(template, name, annotation.transaction(), annotation.isolation());
        if (scope.getExpressionString().equals(USER)) {
            warnOfSharedScope(); // For other expressions, findScope warns, because only a request shows how many parts they have.
        }
    }

    Route options() {
        return setup.needsDurableClaim(!waitFor.isZero()) ? options.withDurableClaim() : options;
    }

    WorkSetup setup() {
        return setup;
    }

    Waiting allowWaiting() {
        return template.waiters().allowRequest(waitFor);
    }

    String findScope(HttpServletRequest request, Object[] arguments) {
        List<String> parts = Values.listParts(evaluate(scope, request, arguments));
        if (parts.size() == 1) {
            warnOfSharedScope();
        }
        return Values.formatScope(parts);
    }

    Supplier<String> findKey(HttpServletRequest request, Object[] arguments) {
        return key == null ? null : () -> Values.formatText(evaluate(key, request, arguments));
    }

    Supplier<Object> findNote(HttpServletRequest request, Object[] arguments) {
        return note == null ? null : () -> evaluate(note, request, arguments);
    }

    Fingerprint findFingerprint(Object[] arguments) {
        return fingerprint.apply(arguments);
    }

    private void warnOfSharedScope() {
        if (tenants.sign() != null && !warned.getAndSet(true)) {
            LogFactory.getLog(Idempotent.class).warn("the application uses " + tenants.sign() + ", but the scope of " + name
                + " has one part; if users of two tenants can have the same ID, add the tenant, as in scope = \"{@tenants.current(), remoteUser}\"");
        }
    }

    private Function<Object[], Fingerprint> parseFingerprint(String text) {
        if (text.equals("raw") || text.equals("json")) {
            Fingerprint named = text.equals("raw") ? Fingerprint.RAW : Fingerprint.JSON;
            return arguments -> named;
        }
        Assert.state(!text.matches("\\w*") || BeanUtils.getPropertyDescriptor(HttpServletRequestWrapper.class, text) != null,
            "the fingerprint '" + text + "' is not raw, json or an expression");
        SpelExpression expression = parseExpression(text);
        return arguments -> request -> evaluate(expression, request, arguments);
    }

    private Object evaluate(SpelExpression expression, HttpServletRequest request, Object[] arguments) {
        StandardEvaluationContext variables = new StandardEvaluationContext(request);
        variables.setPropertyAccessors(List.of(accessor));
        variables.setBeanResolver(new BeanFactoryResolver(context));
        for (int i = 0; i < parameters.size(); i++) {
            variables.setVariable(parameters.get(i), arguments[i]);
        }
        return expression.getValue(variables);
    }

    private SpelExpression parseExpression(String text) {
        SpelExpression expression = new SpelExpressionParser().parseRaw(text);
        checkVariables(expression.getAST());
        return expression;
    }

    /**
     * Rejects unknown variables in an expression, because SpEL evaluates them to null. A typo in the key's expression would make every request seem
     * to have no key. If the key is optional, they would all run unguarded.
     */
    private void checkVariables(SpelNode node) {
        if (node instanceof VariableReference) {
            String variable = node.toStringAST().substring(1);
            Assert.state(parameters.contains(variable) || variable.equals("root") || variable.equals("this"),
                "#" + variable + " is not a parameter; check its name, and compile with -parameters");
        }
        for (int i = 0; i < node.getChildCount(); i++) {
            checkVariables(node.getChild(i));
        }
    }

    private Duration parseDuration(String text) {
        Duration time = DurationStyle.detectAndParse(context.getEnvironment().resolveRequiredPlaceholders(text), ChronoUnit.SECONDS);
        Assert.state(!time.isNegative(), "the duration " + text + " is negative");
        return time;
    }

    private <T extends Classifier> Classifier findClassifier(Class<T> type) {
        return type == Classifier.class ? null
            : context.getBeanProvider(type).getIfAvailable(() -> context.getAutowireCapableBeanFactory().createBean(type));
    }
}
