package io.github.payonce.guard;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * The response that {@link StoreResponses} passes down the chain. It lets everything through until a guarded handler
 * succeeds. From then on it buffers, so that the client gets nothing before that success is stored.
 */
final class ResponseGate extends HttpServletResponseWrapper {
    static final String ATTRIBUTE = ResponseGate.class.getName();

    /** A request has several successes if it passes guards with different scopes. */
    private final Queue<HeldSuccess> successes = new ArrayDeque<>(1);
    private volatile BufferedResponse buffer;
    private boolean hasLeft;
    private volatile boolean wasReset;

    ResponseGate(HttpServletResponse response) {
        super(response);
    }

    /** Returns the innermost gate that a request has passed. Only a test may have none, and then gets null. */
    static ResponseGate find(ServletRequest request) {
        ResponseGate gate = (ResponseGate) request.getAttribute(ATTRIBUTE);
        if (gate == null && !GuardTesting.isCalledByTest()) {
            throw new IllegalStateException("a route without transaction needs the filter StoreResponses before all "
                + "others: servletContext.addFilter(\"store\", new StoreResponses())"
                + ".addMappingForUrlPatterns(null, false, \"/*\")");
        }
        return gate;
    }

    /** Takes a success whose response is about to be written. Its handler may have run on another thread. */
    synchronized void hold(HeldSuccess success) {
        if (hasLeft) {
            success.abandon("the request ended before its handler");
            return;
        }
        successes.add(success);
        if (buffer == null) {
            buffer = new BufferedResponse((HttpServletResponse) getResponse());
            setResponse(buffer);
            if (wasReset) {
                buffer.resetBuffer();
            }
        }
    }

    /** A forward begins with this call, of which a later buffer must learn too. */
    @Override
    public void resetBuffer() {
        wasReset = true;
        super.resetBuffer();
    }

    /** Call this when the chain has returned. */
    synchronized void storeAndSend() throws IOException {
        hasLeft = true;
        for (; !successes.isEmpty(); successes.remove()) {
            successes.element().store(this);
        }
        if (buffer != null) {
            buffer.send();
        }
    }

    /** Call this last. Successes are left only after an exception. */
    synchronized void abandonUnstored() {
        hasLeft = true;
        successes.forEach(success -> success.abandon("an exception followed a success"));
    }

    /** A filter that compresses may take the stream before the handler runs, so each call asks where it must go. */
    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        ServletOutputStream direct = super.getOutputStream();
        return buffer != null ? direct : new ServletOutputStream() {
            @Override public void write(int part) throws IOException {
                choose().write(part);
            }

            @Override public void write(byte[] part, int from, int count) throws IOException {
                choose().write(part, from, count);
            }

            @Override public void print(String text) throws IOException {
                choose().print(text); // Some containers apply the response's charset here.
            }

            @Override public void flush() throws IOException {
                choose().flush();
            }

            @Override public void close() throws IOException {
                choose().close();
            }

            @Override public boolean isReady() {
                return choose().isReady();
            }

            @Override public void setWriteListener(WriteListener listener) {
                choose().setWriteListener(listener);
            }

            private ServletOutputStream choose() {
                return buffer == null ? direct : buffer.getOutputStream();
            }
        };
    }
}
