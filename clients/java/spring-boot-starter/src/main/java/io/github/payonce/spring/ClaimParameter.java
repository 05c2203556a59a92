package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import java.util.List;
import org.springframework.core.MethodParameter;
import org.springframework.web.bind.support.WebDataBinderFactory;
import org.springframework.web.context.request.NativeWebRequest;
import org.springframework.web.method.support.HandlerMethodArgumentResolver;
import org.springframework.web.method.support.ModelAndViewContainer;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/**
 * Lets a controller method declare a Claim parameter. Spring resolves arguments before the key is claimed, so {@link GuardedCall} sets the real value
 * later.
 */
final class ClaimParameter implements WebMvcConfigurer, HandlerMethodArgumentResolver {
    @Override
    public void addArgumentResolvers(List<HandlerMethodArgumentResolver> resolvers) {
        resolvers.add(this);
    }

    @Override
    public boolean supportsParameter(MethodParameter parameter) {
        return parameter.getParameterType() == Claim.class;
    }

    @Override
    public Object resolveArgument(MethodParameter parameter, ModelAndViewContainer views, NativeWebRequest request, WebDataBinderFactory binders) {
        return request.getAttribute(Claim.class.getName(), NativeWebRequest.SCOPE_REQUEST);
    }
}
