package io.github.payonce.guard;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** A response that buffers its body until the guard has stored it. Until then, no method may send anything to the client. */
final class BufferedResponse extends HttpServletResponseWrapper {
    private static final String LENGTH = "Content-Length";
    private static final String TYPE = "Content-Type";

    private final ByteArrayOutputStream body = new ByteArrayOutputStream();
    private PrintWriter writer;
    /** The message of sendError, or null if it was not called. */
    private String error;

    BufferedResponse(HttpServletResponse response) {
        super(response);
    }

    byte[] body() {
        flushBuffer();
        return error == null ? body.toByteArray() : error.getBytes(StandardCharsets.UTF_8);
    }

    /** Ignores all further changes. When the guard has responded without running the handler, surrounding code must not alter that response. */
    void detach() {
        wrapInProxy(false);
    }

    /** Hides the wrapped response from code that unwraps this one. */
    private void wrapInProxy(boolean allowsChanges) {
        Object original = getResponse();
        InvocationHandler passOn = (proxy, method, arguments) -> {
            try {
                boolean isDropped = !allowsChanges && method.getReturnType() == void.class;
                return isDropped ? null : method.invoke(original, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        Class<?> type = HttpServletResponse.class;
        setResponse((HttpServletResponse) Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, passOn));
    }

    void send() throws IOException {
        byte[] bytes = body();
        if (error != null) {
            Responses.sendError((HttpServletResponse) getResponse(), getStatus(), bytes);
        } else if (bytes.length > 0) {
            getResponse().getOutputStream().write(bytes);
        }
    }

    Map<String, String> listHeaders() {
        Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        getHeaderNames().forEach(name -> headers.put(name, String.join(", ", getHeaders(name))));
        if (getContentType() != null) {
            headers.put(TYPE, getContentType());
        }
        return headers;
    }

    Map<String, String> listStoredHeaders(List<String> more) {
        Map<String, String> all = listHeaders();
        Map<String, String> stored = new TreeMap<>();
        for (List<String> names : List.of(Contract.STORED_HEADERS, more)) {
            for (String name : names) {
                if (!all.getOrDefault(name, "").isEmpty()) {
                    stored.put(name, all.get(name));
                }
            }
        }
        if (error != null) {
            stored.remove(TYPE);
            stored.put(Responses.ERROR_PAGE, "true");
        }
        return stored;
    }

    // The handler's Content-Length is dropped, because it would be wrong if an error response replaced the body. The container calculates it instead.
    @Override
    public void setContentLength(int bytes) {
    }

    @Override
    public void setContentLengthLong(long bytes) {
    }

    @Override
    public void setHeader(String name, String value) {
        if (!LENGTH.equalsIgnoreCase(name)) {
            super.setHeader(name, value);
        }
    }

    @Override
    public void addHeader(String name, String value) {
        if (!LENGTH.equalsIgnoreCase(name)) {
            super.addHeader(name, value);
        }
    }

    @Override
    public void setIntHeader(String name, int value) {
        setHeader(name, Integer.toString(value));
    }

    @Override
    public void addIntHeader(String name, int value) {
        addHeader(name, Integer.toString(value));
    }

    @Override
    public void setStatus(int status) {
        if (error == null) { // A container also ignores setStatus after sendError.
            super.setStatus(status);
        }
    }

    @Override
    public ServletOutputStream getOutputStream() {
        return new ServletOutputStream() {
            @Override public void write(int part) {
                body.write(part);
            }

            @Override public void write(byte[] part, int from, int count) {
                body.write(part, from, count);
            }

            @Override public boolean isReady() {
                return true;
            }

            @Override public void setWriteListener(WriteListener listener) {
                throw new IllegalStateException("a guarded response cannot be written asynchronously");
            }
        };
    }

    @Override
    public PrintWriter getWriter() throws IOException {
        if (writer == null) {
            if (body.size() == 0) { // Otherwise the stream has written the body, and a forward only closes the writer.
                setCharacterEncoding(getCharacterEncoding()); // This adds the charset to Content-Type.
            }
            writer = new PrintWriter(new OutputStreamWriter(body, getCharacterEncoding()));
        }
        return writer;
    }

    @Override
    public void flushBuffer() {
        if (writer != null) {
            writer.flush();
        }
    }

    /**
     * A forward begins with this call. When it ends, Tomcat 11 unwraps the response, and makes its own drop all further
     * output, which would include the buffered body. If it cannot find its own, it closes this one's writer instead.
     */
    @Override
    public void resetBuffer() {
        wrapInProxy(true);
        clearBody();
    }

    private void clearBody() {
        flushBuffer();
        body.reset();
    }

    @Override
    public void reset() {
        super.reset();
        clearBody();
        error = null;
    }

    @Override
    public void sendError(int status) {
        sendError(status, null);
    }

    @Override
    public void sendError(int status, String message) {
        super.setStatus(status);
        setContentType(null); // Spring Boot cannot render its error page under the type of the replaced body.
        error = Objects.toString(message, "");
    }

    @Override
    public void sendRedirect(String location) {
        sendRedirect(location, SC_FOUND, true);
    }

    // The next three overloads exist since Servlet 6.1. Without them, a call would go to the wrapped response and send it before it is stored.
    public void sendRedirect(String location, int status) {
        sendRedirect(location, status, true);
    }

    public void sendRedirect(String location, boolean clearBuffer) {
        sendRedirect(location, SC_FOUND, clearBuffer);
    }

    public void sendRedirect(String location, int status, boolean clearBuffer) {
        if (clearBuffer) {
            clearBody();
        }
        setStatus(status);
        setHeader("Location", location);
    }
}
