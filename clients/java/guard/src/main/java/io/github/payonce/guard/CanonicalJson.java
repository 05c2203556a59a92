package io.github.payonce.guard;

import java.math.BigDecimal;
import java.math.MathContext;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Rewrites JSON in the canonical form of RFC 8785. Stored keys hold a hash of that form, so the output must never change. */
final class CanonicalJson {
    static final int MAX_DEPTH = 200;
    /** A number with at most this many significant digits survives conversion to a double and back. */
    private static final MathContext EXACT = new MathContext(15);
    private static final Pattern NUMBER = Pattern.compile("-?(0|[1-9]\\d*+)(?:\\.(\\d++))?(?:[eE][+-]?\\d++)?");
    private static final String ESCAPED = "\"\\\b\f\n\r\t/";
    private static final String ESCAPES = "\"\\bfnrt/";
    private static final char REPLACEMENT = 0xFFFD;

    private final String text;
    private final Matcher number;
    /** True if the text comes from the application and not from a client. Only trusted text may contain long numbers and U+FFFD. */
    private final boolean isTrusted;
    private int at;

    private CanonicalJson(String text, boolean isTrusted) {
        this.text = text;
        this.isTrusted = isTrusted;
        number = NUMBER.matcher(text);
    }

    /**
     * Returns the canonical form of the body, or null if JSON parsers might read the body differently. Parsers may drop duplicate names, round long
     * numbers and replace invalid text. Without this check, two requests with different amounts could get the same canonical form.
     */
    static String format(byte[] body) {
        return new CanonicalJson(new String(body, StandardCharsets.UTF_8), false).copyAll(); // Invalid bytes become U+FFFD.
    }

    /** Returns the canonical form of a job's arguments. Unlike format, it keeps every digit of a long number. */
    static String sort(String json) {
        String sorted = new CanonicalJson(json, true).copyAll();
        Values.require(sorted != null, "JSON cannot hold the arguments: two keys of a Map have the same text, or a string or a number is invalid");
        return sorted;
    }

    /** Returns the members of an object that PostgreSQL has printed: strings as they are, and the rest as JSON. */
    static Map<String, String> readMembers(String object) {
        Map<String, String> members = new TreeMap<>();
        CanonicalJson parser = new CanonicalJson(object == null ? "{}" : object, true);
        for (boolean more = parser.take('{'); more && parser.take('"'); more = parser.take(',')) {
            String name = parser.readString();
            require(parser.take(':'));
            if (parser.take('"')) {
                members.put(name, parser.readString());
            } else {
                StringBuilder value = new StringBuilder();
                parser.copyValue(value, 1);
                members.put(name, value.toString());
                members.remove(name, "null");
            }
        }
        return members;
    }

    static String quote(String value) {
        StringBuilder json = new StringBuilder("\"");
        for (char c : value.toCharArray()) {
            int escape = c == '/' ? -1 : ESCAPED.indexOf(c);
            if (escape >= 0) {
                json.append('\\').append(ESCAPES.charAt(escape));
            } else if (c < ' ') {
                json.append(c < 16 ? "\\u000" : "\\u00").append(Integer.toHexString(c));
            } else {
                json.append(c);
            }
        }
        return json.append('"').toString();
    }

    private String copyAll() {
        StringBuilder json = new StringBuilder();
        try {
            copyValue(json, 0);
            skipSpace();
            return at == text.length() ? json.toString() : null;
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            return null;
        }
    }

    private void copyValue(StringBuilder json, int depth) {
        require(depth <= MAX_DEPTH);
        if (take('{')) {
            copyObject(json, depth);
        } else if (take('[')) {
            copyArray(json, depth);
        } else if (take('"')) {
            json.append(quote(readString()));
        } else {
            json.append(readLiteral());
        }
    }

    private void copyArray(StringBuilder json, int depth) {
        json.append('[');
        if (!take(']')) {
            copyValue(json, depth + 1);
            while (take(',')) {
                copyValue(json.append(','), depth + 1);
            }
            require(take(']'));
        }
        json.append(']');
    }

    private void copyObject(StringBuilder json, int depth) {
        Map<String, StringBuilder> members = new TreeMap<>();
        if (!take('}')) {
            do {
                require(take('"'));
                StringBuilder value = new StringBuilder();
                require(members.put(readString(), value) == null && take(':'));
                copyValue(value, depth + 1);
            } while (take(','));
            require(take('}'));
        }
        String separator = "";
        json.append('{');
        for (Map.Entry<String, StringBuilder> member : members.entrySet()) {
            json.append(separator).append(quote(member.getKey())).append(':').append(member.getValue());
            separator = ",";
        }
        json.append('}');
    }

    private String readString() {
        StringBuilder value = new StringBuilder();
        while (text.charAt(at) != '"') {
            char c = text.charAt(at++);
            require(c >= ' ');
            value.append(c == '\\' ? readEscape() : c);
        }
        at++;
        require(value.codePoints().noneMatch(c -> c == REPLACEMENT && !isTrusted || Character.getType(c) == Character.SURROGATE));
        return value.toString();
    }

    private char readEscape() {
        char kind = text.charAt(at++);
        if (kind != 'u') {
            return ESCAPED.charAt(ESCAPES.indexOf(kind));
        }
        at += 4;
        return (char) HexFormat.fromHexDigits(text, at - 4, at);
    }

    private String readLiteral() {
        for (String word : List.of("true", "false", "null")) {
            if (text.startsWith(word, at)) {
                at += word.length();
                return word;
            }
        }
        require(number.region(at, text.length()).lookingAt());
        at = number.end();
        String digits = (number.group(1) + (number.group(2) == null ? "" : number.group(2))).replaceFirst("^0++", "");
        if (digits.isEmpty()) {
            return "0";
        }
        if (isTrusted) {
            return number.group().matches("-?\\d+") ? number.group() : formatNumber(new BigDecimal(number.group()).stripTrailingZeros());
        }
        require(digits.length() <= EXACT.getPrecision());
        double value = Double.parseDouble(number.group());
        require(Double.isFinite(value) && Math.abs(value) >= Double.MIN_NORMAL);
        return formatNumber(new BigDecimal(value, EXACT).stripTrailingZeros());
    }

    /** Follows ECMAScript's Number.prototype.toString. */
    private static String formatNumber(BigDecimal value) {
        int exponent = value.precision() - value.scale() - 1;
        return exponent > -7 && exponent < 21 ? value.toPlainString()
            : value.scaleByPowerOfTen(-exponent).toPlainString() + (exponent < 0 ? "e" : "e+") + exponent;
    }

    private boolean take(char wanted) {
        skipSpace();
        boolean found = text.charAt(at) == wanted;
        at += found ? 1 : 0;
        return found;
    }

    private void skipSpace() {
        while (at < text.length() && " \t\n\r".indexOf(text.charAt(at)) >= 0) {
            at++;
        }
    }

    private static void require(boolean condition) {
        if (!condition) {
            throw new IllegalArgumentException("not exact JSON");
        }
    }
}
