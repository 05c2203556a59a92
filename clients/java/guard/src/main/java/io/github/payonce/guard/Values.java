package io.github.payonce.guard;

import java.lang.reflect.Array;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Turns an application's values into what the guard stores, for adapters. Stored keys depend on these forms. */
public final class Values {
    private Values() {
    }

    /** Returns null for null. The text of any other object may differ between retries, or be the same for all callers. */
    public static String formatText(Object value) {
        if (value == null || value instanceof CharSequence || value instanceof Number || value instanceof UUID) {
            return value == null ? null : value.toString();
        }
        throw new IllegalStateException("a scope, key or fingerprint needs a string, a number or a UUID, not a " + value.getClass().getName());
    }

    /** Returns the parts of a list or an array as text. Any other value is one part. */
    public static List<String> listParts(Object value) {
        if (value instanceof List<?> parts) {
            return parts.stream().map(Values::formatText).toList();
        }
        boolean isArray = value != null && value.getClass().isArray() && !(value instanceof byte[]);
        return IntStream.range(0, isArray ? Array.getLength(value) : 1).mapToObj(i -> formatText(isArray ? Array.get(value, i) : value)).toList();
    }

    /** Returns one part as it is, several as a JSON array, and "" if a part is missing. */
    public static String formatScope(Object scope) {
        List<String> parts = listParts(scope);
        if (parts.isEmpty() || parts.stream().anyMatch(part -> part == null || part.isEmpty())) {
            return "";
        }
        return parts.size() == 1 ? parts.get(0) : formatArray(parts);
    }

    static byte[] encodeFingerprint(Object value) {
        if (value instanceof byte[] bytes) {
            return bytes;
        }
        return (value instanceof List || value.getClass().isArray() ? formatArray(listParts(value)) : formatText(value)).getBytes(StandardCharsets.UTF_8);
    }

    static byte[] sha256(byte[] bytes) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }

    static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    private static String formatArray(List<String> parts) {
        return parts.stream().map(part -> part == null ? "null" : CanonicalJson.quote(part)).collect(Collectors.joining(",", "[", "]"));
    }
}
