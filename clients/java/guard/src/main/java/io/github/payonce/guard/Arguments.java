package io.github.payonce.guard;

import java.lang.reflect.Array;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import java.time.temporal.Temporal;
import java.util.Collection;
import java.util.Currency;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Hashes a job's arguments as JSON. A retry is compared with the stored hash, so the calculation must never change. This class writes strings,
 * numbers, records, collections and other common types itself, because the application's JSON library may be reconfigured, or may omit a value that
 * distinguishes two jobs. Any other type falls back to that library.
 */
record Arguments(Json library) {
    private static final int MAX_NOTE_BYTES = 2048;

    byte[] hash(Object arguments) {
        return Values.sha256(format(arguments).getBytes(StandardCharsets.UTF_8));
    }

    String format(Object value) {
        return CanonicalJson.sort(write(value, 0));
    }

    /** Returns a note as JSON, or throws if the guard's SQL would refuse it. */
    static String formatNote(Object note) {
        String json;
        try {
            json = new Arguments(Jackson.DEFAULT).format(note);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("a note follows the rules for a job's arguments: " + e.getMessage(), e);
        }
        int size = json.getBytes(StandardCharsets.UTF_8).length;
        Values.require(json.startsWith("{"), "a note must be a Map or a record");
        Values.require(size <= MAX_NOTE_BYTES, "a note may have " + MAX_NOTE_BYTES + " bytes of JSON, not " + size);
        Values.require(!json.replace("\\\\", "").contains("\\u0000"), "a note cannot contain U+0000");
        return json;
    }

    private String write(Object value, int depth) {
        Values.require(depth <= CanonicalJson.MAX_DEPTH, "the arguments are nested too deeply, or contain themselves");
        Values.require(!(value instanceof Set), "the arguments contain a Set, whose order may change; pass a sorted List");
        return switch (value) {
            case null -> "null";
            case Boolean flag -> flag.toString();
            case Number number -> writeNumber(number);
            case Map<?, ?> members -> members.entrySet().stream()
                .map(member -> writeName(member.getKey()) + ":" + write(member.getValue(), depth + 1))
                .collect(Collectors.joining(",", "{", "}"));
            case Object items when items instanceof Collection || items.getClass().isArray() -> listItems(items)
                .stream().map(item -> write(item, depth + 1)).collect(Collectors.joining(",", "[", "]"));
            case Record _ -> write(listComponents(value), depth);
            default -> isText(value) ? writeName(value) : writeWithLibrary(value);
        };
    }

    /** Encodes a value with the application's library, and throws unless decoding gives an equal value, which proves that nothing was lost. */
    private String writeWithLibrary(Object value) {
        String refusal = "JSON cannot hold an argument of " + value.getClass() + " exactly; pass a record or a Map";
        try {
            byte[] json = library == null ? null : library.encode(value);
            if (json != null && value.equals(library.decode(json, value.getClass()))) {
                return new String(json, StandardCharsets.UTF_8);
            }
        } catch (Exception e) {
            throw new IllegalArgumentException(refusal, e);
        }
        throw new IllegalArgumentException(refusal);
    }

    private static boolean isText(Object value) {
        return value instanceof CharSequence || value instanceof Character || value instanceof Enum || value instanceof UUID
            || value instanceof Temporal || value instanceof Currency;
    }

    private static String writeName(Object name) {
        Values.require(isText(name) || name instanceof Integer || name instanceof Long, "the arguments contain a Map whose keys are not text or integers");
        return CanonicalJson.quote(name instanceof Enum<?> constant ? constant.name() : name.toString());
    }

    /**
     * Writes a float or a double with the fewest digits that identify it. Double.toString and Float.toString would
     * change fingerprints, because they print at least two digits: 4.9E-324 for 5E-324.
     */
    private static String writeNumber(Number number) {
        if (!(number instanceof Double || number instanceof Float)) {
            return number.toString();
        }
        Values.require(Double.isFinite(number.doubleValue()), "the arguments contain NaN or an infinity");
        for (int digits = 1;; digits++) {
            BigDecimal rounded = new BigDecimal(number.doubleValue(), new MathContext(digits, RoundingMode.HALF_EVEN));
            if (number.doubleValue() == (number instanceof Float ? rounded.floatValue() : rounded.doubleValue())) {
                return rounded.toString();
            }
        }
    }

    private static Collection<?> listItems(Object value) {
        return value instanceof Collection<?> items ? items : IntStream.range(0, Array.getLength(value)).mapToObj(i -> Array.get(value, i)).toList();
    }

    private static Map<String, Object> listComponents(Object value) {
        Map<String, Object> members = new LinkedHashMap<>();
        for (RecordComponent component : value.getClass().getRecordComponents()) {
            Method accessor = component.getAccessor();
            accessor.trySetAccessible();
            try {
                members.put(component.getName(), accessor.invoke(value));
            } catch (ReflectiveOperationException e) {
                throw new IllegalArgumentException("cannot read the argument " + accessor, e);
            }
        }
        return members;
    }
}
