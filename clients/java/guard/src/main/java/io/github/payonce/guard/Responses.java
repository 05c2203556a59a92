package io.github.payonce.guard;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.InflaterInputStream;

/** Sends the guard's own responses, and converts stored headers to and from JSON. It has its own JSON code, because the JDK has none. */
final class Responses {
    /**
     * This header is stored with a response that came from sendError. The stored body is only the error message, because the container renders the
     * error page after the guard has returned. A replay therefore calls sendError again.
     */
    static final String ERROR_PAGE = "Payonce-Error-Page";
    /** Matches the comma between two stored cookies. It skips the comma in an Expires date, which is not followed by a name and an equals sign. */
    private static final Pattern NEXT_COOKIE = Pattern.compile(", (?=[^ ;,=]++=)");
    private static final Pattern JSON_VALUE = Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"(\\s*:)?|[\\w.+-]+");
    private static final Pattern JSON_ESCAPE = Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|(.))");

    private Responses() {
    }

    static void sendProblem(HttpServletRequest request, HttpServletResponse response, String name, boolean allowsPage)
            throws IOException {
        Contract.Problem problem = Contract.PROBLEMS.get(name);
        response.setStatus(problem.status());
        response.setHeader("Cache-Control", "no-store");
        if (problem.retryAfter() > 0) {
            response.setIntHeader("Retry-After", problem.retryAfter());
        }
        if (allowsPage && isNavigation(request)) {
            String text = Contract.PAGE_TEXTS.getOrDefault(name, Contract.PAGE_TEXTS.get("default"));
            response.setContentType("text/html; charset=utf-8");
            response.getOutputStream().write(Contract.PROBLEM_PAGE.replace("{text}", text)
                .replace("{code}", problem.code()).getBytes(StandardCharsets.UTF_8));
            return;
        }
        response.setContentType("application/problem+json");
        response.getOutputStream().write("{\"type\": %s, \"code\": %s, \"status\": %s, \"title\": %s, \"detail\": %s, \"retry\": %s}"
            .formatted(quote(Contract.PROBLEM_BASE + problem.code()), quote(problem.code()), problem.status(), quote(problem.title()),
                quote(problem.detail()), quote(problem.retry()))
            .getBytes(StandardCharsets.UTF_8));
    }

    /** Returns whether a browser will show the response as a page. Some programs also list text/html first. */
    private static boolean isNavigation(HttpServletRequest request) {
        String mode = request.getHeader("Sec-Fetch-Mode");
        String accepted = String.valueOf(request.getHeader("Accept"));
        return mode != null ? mode.equals("navigate")
            : accepted.startsWith("text/html") && accepted.contains("application/xhtml+xml");
    }

    static void sendReplay(HttpServletRequest request, HttpServletResponse response, Row row) throws IOException {
        Map<String, String> headers = decodeHeaders(row.text("headers"));
        boolean isErrorPage = headers.remove(ERROR_PAGE) != null;
        int status = (Integer) row.columns().get("status");
        byte[] stored = (byte[]) row.columns().get("body");
        InputStream body = new ByteArrayInputStream(stored);
        String accepted = String.valueOf(request.getHeader("Accept-Encoding")).toLowerCase(Locale.ROOT).replace(" ", "");
        for (Map.Entry<String, String> header : headers.entrySet()) {
            String name = header.getKey();
            String value = header.getValue();
            if (name.equals("Content-Encoding") && value.matches("gzip|deflate") && !accepted.matches("(.*,)?" + value + "(;q=[0.]*[1-9].*|,.*)?")) {
                body = value.equals("gzip") ? new GZIPInputStream(body) : new InflaterInputStream(body);
            } else if (name.equalsIgnoreCase("Set-Cookie")) {
                NEXT_COOKIE.splitAsStream(value).forEach(cookie -> response.addHeader(name, cookie));
            } else if (!name.startsWith("Access-Control-") || !response.containsHeader(name)) {
                response.setHeader(name, value);
            }
        }
        response.setHeader("Idempotency-Replayed", "true");
        if (isErrorPage) {
            sendError(response, status, stored);
        } else {
            response.setStatus(status);
            body.transferTo(response.getOutputStream());
        }
    }

    static Map<String, List<String>> copyHeaders(HttpServletResponse response) {
        Map<String, List<String>> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        response.getHeaderNames().forEach(name -> headers.put(name, new ArrayList<>(response.getHeaders(name))));
        return headers;
    }

    /** Discards a response, apart from the given headers. */
    static void reset(HttpServletResponse response, Map<String, List<String>> kept) {
        response.reset();
        kept.forEach((name, values) -> values.forEach(value -> response.addHeader(name, value)));
    }

    static void sendError(HttpServletResponse response, int status, byte[] message) throws IOException {
        if (message.length == 0) {
            response.sendError(status);
        } else {
            response.sendError(status, new String(message, StandardCharsets.UTF_8));
        }
    }

    static String encodeHeaders(Map<String, String> headers) {
        StringJoiner json = new StringJoiner(",", "{", "}");
        headers.forEach((name, value) -> json.add(quote(name) + ":" + quote(value)));
        return json.toString();
    }

    /** Parses the stored headers. PostgreSQL printed the JSON, so it needs no validation. The values in an array are joined into one. */
    private static Map<String, String> decodeHeaders(String json) {
        Map<String, String> headers = new LinkedHashMap<>();
        String name = null;
        for (Matcher token = JSON_VALUE.matcher(json); token.find();) {
            String text = token.group(1) == null ? token.group() : JSON_ESCAPE.matcher(token.group(1)).replaceAll(escape -> {
                String plain = escape.group(2);
                int control = plain == null ? -1 : "bfnrt".indexOf(plain);
                return Matcher.quoteReplacement(plain == null ? Character.toString(Integer.parseInt(escape.group(1), 16))
                    : control < 0 ? plain : "\b\f\n\r\t".substring(control, control + 1));
            });
            if (token.group(2) != null) {
                name = text;
            } else if (name != null && !token.group().equals("null")) {
                headers.merge(name, text, (first, next) -> first + ", " + next);
            }
        }
        return headers;
    }

    private static String quote(String text) {
        return CanonicalJson.quote(text.replace("\0", "")); // PostgreSQL cannot store U+0000 in JSON.
    }
}
