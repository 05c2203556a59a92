package io.github.payonce.spring;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.springframework.aop.framework.Advised;
import org.springframework.context.ApplicationContext;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.http.HttpEntity;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.web.bind.annotation.RequestMethod;
import org.springframework.web.bind.annotation.ResponseBody;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.context.request.async.WebAsyncTask;
import org.springframework.web.method.HandlerMethod;
import org.springframework.web.servlet.ModelAndView;
import org.springframework.web.servlet.View;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerMapping;
import org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter;
import org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody;

/** Stops the application at startup if an annotated method cannot be guarded. */
final class RouteChecks {
    private static final Set<RequestMethod> GUARDED_METHODS = Set.of(RequestMethod.POST, RequestMethod.PUT, RequestMethod.PATCH, RequestMethod.DELETE);
    /** Return types that cannot be guarded, because Spring writes their response after the handler adapter has returned. */
    private static final List<Class<?>> LATE_RESULTS = List.of(Callable.class, Future.class, CompletionStage.class, DeferredResult.class,
        WebAsyncTask.class, ResponseBodyEmitter.class, StreamingResponseBody.class, ModelAndView.class, View.class);
    private static final List<String> TRANSACTIONAL = List.of("org.springframework.transaction.annotation.Transactional", "jakarta.transaction.Transactional");
    private static final Map<String, String> CONFLICTS = Map.of(
        "org.springframework.scheduling.annotation.Async", "@Async would respond before the work is done",
        "org.springframework.security.access.prepost.PostAuthorize", "a replay would skip @PostAuthorize",
        "org.springframework.security.access.prepost.PostFilter", "a replay would skip @PostFilter");

    private RouteChecks() {
    }

    static List<HandlerMethod> findGuardedHandlers(ApplicationContext context) {
        List<HandlerMethod> handlers = new ArrayList<>();
        context.getBeanProvider(RequestMappingHandlerMapping.class).forEach(mapping -> mapping.getHandlerMethods().forEach((info, handler) -> {
            if (handler.hasMethodAnnotation(Idempotent.class)) {
                Set<RequestMethod> methods = info.getMethodsCondition().getMethods();
                require(!methods.isEmpty() && GUARDED_METHODS.containsAll(methods), handler, "map it only to POST, PUT, PATCH or DELETE");
                checkResult(handler);
                checkAdvice(handler);
                checkTransactional(handler);
                handlers.add(handler);
            }
        }));
        for (String name : context.getBeanDefinitionNames()) {
            Class<?> type = context.getType(name, false);
            if (type != null && AnnotationUtils.isCandidateClass(type, Idempotent.class) && !type.getName().startsWith("org.springframework.")) {
                ReflectionUtils.MethodFilter isAnnotated = method -> AnnotatedElementUtils.hasAnnotation(method, Idempotent.class);
                for (Method method : MethodIntrospector.selectMethods(ClassUtils.getUserClass(type), isAnnotated)) {
                    require(handlers.stream().anyMatch(handler -> handler.getMethod().equals(method)), method, "it is not a request mapping");
                }
            }
        }
        return handlers;
    }

    private static void checkResult(HandlerMethod handler) {
        ResolvableType result = ResolvableType.forMethodReturnType(handler.getMethod(), handler.getBeanType());
        boolean isEntity = HttpEntity.class.isAssignableFrom(result.toClass());
        Class<?> body = isEntity ? result.as(HttpEntity.class).getGeneric().toClass() : result.toClass();
        require(isEntity || handler.hasMethodAnnotation(ResponseBody.class) || AnnotatedElementUtils.hasAnnotation(handler.getBeanType(), ResponseBody.class),
            handler, "a view cannot be stored; return a ResponseEntity or use @ResponseBody");
        require(LATE_RESULTS.stream().noneMatch(late -> late.isAssignableFrom(body)) && ReactiveAdapterRegistry.getSharedInstance().getAdapter(body) == null,
            handler, "a " + body.getSimpleName() + " is written too late to be stored");
    }

    private static void checkAdvice(HandlerMethod handler) {
        require((handler.getMethod().getModifiers() & (Modifier.PRIVATE | Modifier.FINAL | Modifier.STATIC)) == 0,
            handler, "Spring cannot intercept a private, final or static method");
        require(handler.createWithResolvedBean().getBean() instanceof Advised proxy
            && Arrays.stream(proxy.getAdvisors()).anyMatch(advisor -> advisor.getAdvice() instanceof IdempotentPostProcessor.Advice),
            handler, "its controller must be a singleton bean that Spring can proxy");
        CONFLICTS.forEach((annotation, reason) -> {
            for (var element : List.of(handler.getMethod(), handler.getBeanType())) {
                require(!MergedAnnotations.from(element, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY).isPresent(annotation), handler, reason);
            }
        });
    }

    /**
     * Rejects a Transactional annotation that the guard would not honor. The method's annotation takes precedence over the controller's. The setting
     * rollbackFor is allowed, because the guard rolls back on every exception anyway.
     */
    private static void checkTransactional(HandlerMethod handler) {
        Stream.of(handler.getMethod(), handler.getBeanType())
            .flatMap(element -> TRANSACTIONAL.stream().map(MergedAnnotations.from(element, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY)::get))
            .filter(MergedAnnotation::isPresent).findFirst().ifPresent(own -> {
                require(handler.getMethodAnnotation(Idempotent.class).transaction(), handler,
                    "its @Transactional would commit before the response is stored; move it to a service, "
                    + "or use @Idempotent(transaction = true) if the method calls no provider");
                for (Method setting : own.getType().getDeclaredMethods()) {
                    require(setting.getName().startsWith("rollback") || own.hasDefaultValue(setting.getName()), handler,
                        "its @Transactional sets " + setting.getName() + ", which the guard would ignore; give the method a plain @Transactional");
                }
            });
    }

    private static void require(boolean condition, Object method, String reason) {
        Assert.state(condition, () -> "cannot guard " + method + ": " + reason);
    }
}
