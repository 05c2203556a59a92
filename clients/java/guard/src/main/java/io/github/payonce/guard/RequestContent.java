package io.github.payonce.guard;

import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.Part;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** A request's body and its hash. A retry is compared with the stored hash, so the calculation must never change. */
record RequestContent(byte[] body, byte[] hash) {
    /** Returns null if the content exceeds the limit. */
    static RequestContent read(HttpServletRequest request, int limit) throws IOException, ServletException {
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        long declared = request.getContentLengthLong();
        if (declared > limit || !hashForm(request, limit, content)) {
            return null;
        }
        byte[] body = request.getInputStream().readNBytes((int) Math.min(limit + 1L, Integer.MAX_VALUE));
        if (body.length > limit) {
            return null;
        }
        content.writeBytes(body);
        if (content.size() == 0 && declared > 0 && !String.valueOf(request.getContentType()).contains("form")) {
            throw new IllegalStateException("an earlier filter has consumed the body, so retries cannot be compared");
        }
        return new RequestContent(body, Values.sha256(content.toByteArray()));
    }

    /**
     * If the request is a form, writes the hashes of its fields to {@code content}. The container parses the form, so that getParameter and getPart
     * still work in the handler. Returns false if the form is too large.
     */
    private static boolean hashForm(HttpServletRequest request, int limit, ByteArrayOutputStream content) throws IOException, ServletException {
        String type = String.valueOf(request.getContentType()).toLowerCase(Locale.ROOT);
        long size = 0;
        if (type.startsWith("multipart/form-data")) {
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
        } else if (type.startsWith("application/x-www-form-urlencoded")) {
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
