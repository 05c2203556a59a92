package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Exchange;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;
import org.springframework.web.method.HandlerMethod;
import org.springframework.web.multipart.MultipartHttpServletRequest;
import org.springframework.web.servlet.HandlerAdapter;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.HandlerMapping;
import org.springframework.web.servlet.ModelAndView;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerAdapter;

/**
 * Runs guarded handlers with a buffered request and response. It is an adapter rather than a filter, so that it runs after the interceptors, when
 * Spring's open-in-view has already opened the request's EntityManager. It calls the application's exception handlers itself, so that it can store
 * their responses.
 */
final class IdempotentHandlerAdapter implements HandlerAdapter, IdempotentPostProcessor.Routes, Ordered, SmartInitializingSingleton {
    private final ConfigurableApplicationContext context;
    private final GuardTemplate template;
    private final Map<Method, GuardedRoute> routes = new HashMap<>();
    private HandlerAdapter delegate;
    private List<HandlerExceptionResolver> resolvers;

    IdempotentHandlerAdapter(ConfigurableApplicationContext context, GuardTemplate template) {
        this.context = context;
        this.template = template;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (HandlerMethod handler : RouteChecks.findGuardedHandlers(context)) {
            try {
                routes.put(handler.getMethod(), new GuardedRoute(handler, template));
            } catch (RuntimeException e) {
                throw new IllegalStateException("cannot guard " + handler + ": " + e.getMessage(), e);
            }
        }
        if (!routes.isEmpty()) {
            template.pools().checkAtStartup(routes.values().stream().anyMatch(route -> route.setup().hasTransaction()));
            delegate = context.getBeanProvider(RequestMappingHandlerAdapter.class).orderedStream().findFirst().orElseThrow();
            resolvers = context.getBeanProvider(HandlerExceptionResolver.class).orderedStream().toList();
        }
    }

    @Override
    public GuardedRoute findRoute(Method method) {
        return routes.get(method);
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public boolean supports(Object handler) {
        return handler instanceof HandlerMethod method && routes.containsKey(method.getMethod());
    }

    /** Spring 6 requires this method, and Spring 7 has removed it. */
    @SuppressWarnings("deprecation")
    public long getLastModified(HttpServletRequest request, Object handler) {
        return -1;
    }

    @Override
    public ModelAndView handle(HttpServletRequest request, HttpServletResponse response, Object handler) throws Exception {
        GuardedRoute route = routes.get(((HandlerMethod) handler).getMethod());
        Exchange exchange = new Exchange(route.options(), request, response);
        exchange.allowWaiting(route.allowWaiting());
        exchange.allowHtmlRefusals(template.allowsHtmlRefusals());
        try {
            ModelAndView errorView = exchange.readBody() ? runHandler(route, exchange, request, handler) : null;
            if (errorView == null) {
                exchange.respond();
                abandonOnRollback(request);
            }
            return errorView;
        } catch (Throwable e) {
            if (exchange.abortOrReplay(e)) {
                return null;
            }
            throw e;
        }
    }

    /**
     * Runs the controller method, and normally returns null. If that method throws and Spring's exception handling chooses an error view, returns
     * that view. The guard cannot store the rendered page, because Spring renders the view after this adapter has returned.
     */
    private ModelAndView runHandler(GuardedRoute route, Exchange exchange, HttpServletRequest original, Object handler) throws Exception {
        HttpServletRequest request = original instanceof MultipartHttpServletRequest multipart
            ? new BufferedMultipartRequest(exchange.request(), multipart) : exchange.request();
        HttpServletResponse response = exchange.response();
        GuardedCall call = new GuardedCall(route, exchange);
        RequestAttributes outer = RequestContextHolder.currentRequestAttributes();
        ServletRequestAttributes buffered = new ServletRequestAttributes(request, response);
        // Destroy request-scoped beans only when the whole request ends. The commit comes after the handler, and its listeners may use those beans.
        outer.registerDestructionCallback(GuardedCall.ATTRIBUTE, buffered::requestCompleted, RequestAttributes.SCOPE_REQUEST);
        RequestContextHolder.setRequestAttributes(buffered);
        request.setAttribute(GuardedCall.ATTRIBUTE, call);
        try {
            if (delegate.handle(request, response, handler) != null) {
                throw new IllegalStateException("an @Idempotent method returned a view, which cannot be stored");
            }
            return null;
        } catch (Exception e) {
            if (call.isSkipped()) {
                return null;
            }
            if (!call.isClaimed()) {
                throw e;
            }
            exchange.fail();
            ModelAndView view = resolveException(request, response, handler, e);
            if (view.isEmpty()) {
                return null;
            }
            return exchange.abortOrReplay(e) ? newHandledView() : view;
        } finally {
            request.removeAttribute(GuardedCall.ATTRIBUTE);
            RequestContextHolder.setRequestAttributes(outer);
        }
    }

    /**
     * Ties a success that is not stored yet to the transaction of a filter or an interceptor. The response may not show
     * a failed commit, because Spring only logs an exception from an interceptor's afterCompletion.
     */
    private static void abandonOnRollback(HttpServletRequest request) {
        if (TransactionSynchronizationManager.isActualTransactionActive()
                && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()
                && request.getAttribute(Claim.class.getName()) instanceof Claim claim) {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCompletion(int status) {
                    if (status != STATUS_COMMITTED) {
                        claim.abandon();
                    }
                }
            });
        }
    }

    /** Returns the view that tells Spring to render nothing. */
    private static ModelAndView newHandledView() {
        ModelAndView handled = new ModelAndView();
        handled.clear();
        return handled;
    }

    private ModelAndView resolveException(HttpServletRequest request, HttpServletResponse response, Object handler, Exception error)
            throws Exception {
        request.removeAttribute(HandlerMapping.PRODUCIBLE_MEDIA_TYPES_ATTRIBUTE);
        response.setContentType(null);
        response.resetBuffer();
        for (HandlerExceptionResolver resolver : resolvers) {
            ModelAndView view = resolver.resolveException(request, response, handler, error);
            if (view != null) {
                return view;
            }
        }
        throw error;
    }
}
