package io.github.payonce.guard;

import java.lang.reflect.Array;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * For adapters: converts an application's scopes, keys and fingerprints to the form that the guard stores. If that form changed, retries would no
 * longer find their stored keys.
 */
public final class Values {
    private static final MessageDigest SHA_256 = findSha256();

    private Values() {
    }

    /**
     * Returns a string, a number or a UUID as text, and null for null. Other types are rejected, because their text may differ between retries, or be
     * the same for all callers.
     */
    public static String formatText(Object value) {
        if (value == null || value instanceof CharSequence || value instanceof Number || value instanceof UUID) {
            return value == null ? null : value.toString();
        }
        throw new IllegalStateException("a scope, key or fingerprint needs a string, a number or a UUID, not a " + value.getClass().getName());
    }

    /** Returns the parts of a list or an array as text. Any other value is one part. */
    public static List<String> listParts(Object value) {
        List<String> parts = new ArrayList<>();
        if (value instanceof List<?> list) {
            list.forEach(part -> parts.add(formatText(part)));
        } else if (value != null && value.getClass().isArray() && !(value instanceof byte[])) {
            for (int i = 0; i < Array.getLength(value); i++) {
                parts.add(formatText(Array.get(value, i)));
            }
        } else {
            parts.add(formatText(value));
        }
        return parts;
    }

    /** Returns a scope as text. A single part is returned as it is, and several parts as a JSON array. If a part is missing, the result is "". */
    public static String formatScope(Object scope) {
        List<String> parts = listParts(scope);
        if (parts.isEmpty() || parts.contains(null) || parts.contains("")) {
            return "";
        }
        return parts.size() == 1 ? parts.getFirst() : formatArray(parts);
    }

    static byte[] encodeFingerprint(Object value) {
        if (value instanceof byte[] bytes) {
            return bytes;
        }
        return (value instanceof List || value.getClass().isArray() ? formatArray(listParts(value)) : formatText(value)).getBytes(StandardCharsets.UTF_8);
    }

    /** Computes what the SQL function reference does. */
    static String formatReference(String downstreamKey, String step) {
        require(step != null && !step.isEmpty() && StandardCharsets.UTF_8.newEncoder().canEncode(step),
            "a reference needs the name of its step, such as \"charge\"");
        byte[] digest = sha256((downstreamKey + ":" + step).getBytes(StandardCharsets.UTF_8));
        StringBuilder reference = new StringBuilder();
        for (int i = 0; i < 20; i++) {
            reference.append("0123456789ABCDEFGHJKMNPQRSTVWXYZ".charAt(digest[i] & 31));
        }
        return reference.toString();
    }

    /** Names a key in a log, without its scope, which may be a secret. Quoting keeps a client from forging a line. */
    static String describeKey(String key, String downstreamKey) {
        return "key=%s downstream_key=%s".formatted(CanonicalJson.quote(key), downstreamKey);
    }

    static byte[] sha256(byte[] bytes) {
        try {
            // Cloning avoids MessageDigest.getInstance, which takes longer than the hash itself.
            return ((MessageDigest) SHA_256.clone()).digest(bytes);
        } catch (CloneNotSupportedException e) {
            return findSha256().digest(bytes);
        }
    }

    static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    private static MessageDigest findSha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }

    private static String formatArray(List<String> parts) {
        return parts.stream().map(part -> part == null ? "null" : CanonicalJson.quote(part)).collect(Collectors.joining(",", "[", "]"));
    }
}
