package io.github.payonce.guard;

import jakarta.servlet.ServletException;
import jakarta.servlet.ServletInputStream;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletRequestWrapper;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.Part;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A request's body and its hash. A retry is compared with the stored hash, so the calculation must never change. */
record RequestContent(byte[] body, byte[] hash) {
    private static final String FORM = "application/x-www-form-urlencoded";
    private static final String MULTIPART = "multipart/form-data";
    /** A multipart form without fields is only its closing boundary, which has at most this many bytes. */
    private static final int MAX_EMPTY_MULTIPART = 80;

    /** Returns null if the content exceeds the limit. Throws if it is lost, because all bodies would then be alike. */
    static RequestContent read(HttpServletRequest request, int limit) throws IOException, ServletException {
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        long declared = request.getContentLengthLong();
        if (declared > limit || !hashForm(request, limit, content)) {
            return null;
        }
        ServletInputStream stream = request.getInputStream();
        boolean wasDrained = declared < 0 && isDrainedByFilter(request, stream);
        byte[] body = stream.readNBytes((int) Math.min(limit + 1L, Integer.MAX_VALUE));
        if (body.length > limit) {
            return null;
        }
        if (body.length == 0 && (declared > 0 || wasDrained) && !isParsedForm(request, declared)) {
            throw new IllegalStateException("an earlier filter has consumed the body, so retries cannot be compared");
        }
        content.writeBytes(body);
        return new RequestContent(body, Values.sha256(content.toByteArray()));
    }

    /**
     * For a body of unknown length. Only the container's own stream is asked, because a wrapper's may be a copy of an
     * empty body, or may not implement isFinished.
     */
    private static boolean isDrainedByFilter(HttpServletRequest request, ServletInputStream stream) {
        ServletRequest own = request;
        while (own instanceof ServletRequestWrapper wrapper) {
            own = wrapper.getRequest();
        }
        return request.getHeader("Transfer-Encoding") != null
            && stream.getClass().getPackage() == own.getClass().getPackage() && stream.isFinished();
    }

    /** Returns whether the body is a form whose fields the container has, or one that may have had no fields. */
    private static boolean isParsedForm(HttpServletRequest request, long declared)
            throws IOException, ServletException {
        if (hasType(request, MULTIPART)) {
            return declared <= MAX_EMPTY_MULTIPART || !request.getParts().isEmpty();
        }
        long inQuery = Stream.of(Objects.toString(request.getQueryString(), "").split("&"))
            .filter(field -> !field.isEmpty()).count();
        return hasType(request, FORM) && (declared < 0
            || request.getParameterMap().values().stream().mapToInt(values -> values.length).sum() > inQuery);
    }

    private static boolean hasType(HttpServletRequest request, String type) {
        return String.valueOf(request.getContentType()).regionMatches(true, 0, type, 0, type.length());
    }

    /**
     * If the request is a form, writes the hashes of its fields to {@code content}. The container parses the form, so that getParameter and getPart
     * still work in the handler. Returns false if the form is too large.
     */
    private static boolean hashForm(HttpServletRequest request, int limit, ByteArrayOutputStream content) throws IOException, ServletException {
        long size = 0;
        if (hasType(request, MULTIPART)) {
            for (Part part : request.getParts()) {
                size += part.getSize();
                if (size > limit) {
                    return false;
                }
                try (InputStream bytes = part.getInputStream()) {
                    String description = part.getHeader("Content-Disposition") + "\n" + part.getContentType();
                    content.writeBytes(Values.sha256(description.getBytes(StandardCharsets.UTF_8)));
                    content.writeBytes(Values.sha256(bytes.readAllBytes()));
                }
            }
        } else if (hasType(request, FORM)) {
            for (Map.Entry<String, String[]> field : new TreeMap<>(request.getParameterMap()).entrySet()) {
                for (String value : field.getValue()) {
                    size += field.getKey().length() + value.length();
                    content.writeBytes(Values.sha256((field.getKey().length() + " " + field.getKey() + value).getBytes(StandardCharsets.UTF_8)));
                }
            }
            if (request.getAttribute("org.apache.catalina.parameter_parse_failed") != null) {
                throw new IOException("the form is incomplete or malformed"); // Tomcat 10 does not throw here; it only drops the fields.
            }
        }
        return size <= limit;
    }
}
