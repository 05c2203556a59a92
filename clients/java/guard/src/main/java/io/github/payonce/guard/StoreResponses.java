package io.github.payonce.guard;

import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/**
 * Marks where a success is stored, on routes without the option transaction. Register it before all other filters, so
 * that they have committed by then. Spring Boot's starter does that itself.
 *
 * <pre>context.addFilter("store", new StoreResponses()).addMappingForUrlPatterns(null, false, "/*")</pre>
 *
 * If a request passes several of these filters, the innermost one stores its success.
 */
public class StoreResponses implements Filter {
    @Override
    public void doFilter(ServletRequest in, ServletResponse out, FilterChain chain)
            throws IOException, ServletException {
        if (Exchange.isSafe((HttpServletRequest) in)) {
            chain.doFilter(in, out);
            return;
        }
        ResponseGate gate = new ResponseGate((HttpServletResponse) out);
        Object outer = in.getAttribute(ResponseGate.ATTRIBUTE);
        in.setAttribute(ResponseGate.ATTRIBUTE, gate);
        try {
            chain.doFilter(in, gate);
            gate.storeAndSend();
        } finally {
            gate.abandonUnstored();
            in.setAttribute(ResponseGate.ATTRIBUTE, outer);
        }
    }
}
