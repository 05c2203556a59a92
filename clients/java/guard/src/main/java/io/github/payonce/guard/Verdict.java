package io.github.payonce.guard;

import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;

/** What became of a key's payment, and what its retries get from now on. A verdict never replaces a stored response. */
public final class Verdict {
    /** The payment is still pending. The transaction rolls back, and the key is handed out again later. */
    public static final Verdict UNKNOWN = new Verdict("unknown", null, null, Map.of());
    private static final Map<String, String> AS_JSON = Map.of("Content-Type", "application/json");

    final String name;
    /** Null for the result of a job. */
    final Integer status;
    final Object body;
    final Map<String, String> headers;

    private Verdict(String name, Integer status, Object body, Map<String, String> headers) {
        this.name = name;
        this.status = status;
        this.body = body;
        this.headers = headers;
    }

    /** The provider has a charge. Pass a success only if the order is fulfilled. A body other than bytes is JSON. */
    public static Verdict paid(int status, Object body) {
        return new Verdict("paid", status, body, AS_JSON);
    }

    /** The provider has a job's payment. {@link Jobs#run} then replays this result. */
    public static Verdict paid(Object result) {
        return new Verdict("paid", null, result, AS_JSON);
    }

    /** The provider has no charge. Pass a decline. It counts only from an hour after the last attempt's deadline. */
    public static Verdict unpaid(int status, Object body) {
        return new Verdict("unpaid", status, body, AS_JSON);
    }

    /** The provider does not have a job's payment. {@link Jobs#run} then replays this result. */
    public static Verdict unpaid(Object result) {
        return new Verdict("unpaid", null, result, AS_JSON);
    }

    /** Returns an unpaid verdict that counts at once, because the provider can never accept this reference again. */
    public Verdict closed() {
        Values.require(name.equals("unpaid"), "only an unpaid verdict can be closed");
        return new Verdict("closed", status, body, headers);
    }

    /** Returns a copy whose response has this header. */
    public Verdict withHeader(String header, String value) {
        Values.require(header.matches("[\\w.-]+") && value.matches("\\P{Cntrl}*"), "invalid response header");
        Map<String, String> all = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        all.putAll(headers);
        all.put(header, value);
        return new Verdict(name, status, body, all);
    }

    byte[] encodeBody(Json json) throws Exception {
        if (status != null && (body == null || body instanceof byte[])) {
            return body == null ? new byte[0] : (byte[]) body;
        }
        Values.require(json != null || body == null, "a verdict needs a JSON library: add Jackson, or provide a Json");
        return body == null ? "null".getBytes(StandardCharsets.UTF_8) : json.encode(body);
    }
}
