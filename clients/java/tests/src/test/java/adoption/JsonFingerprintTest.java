package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.jayway.jsonpath.JsonPath;
import io.github.payonce.guard.Fingerprint;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.mock.web.MockHttpServletRequest;

class JsonFingerprintTest {
    private static final int[] CHARACTERS = "az09 /\"\\\n\0é茶😀～".codePoints().toArray();
    private static final ObjectMapper MAPPER = new ObjectMapper()
        .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS, DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

    @Test
    void matchesTheSharedVectors() throws IOException {
        List<Map<String, String>> cases = JsonPath.read(Files.readString(Path.of("../../testdata/fingerprints.json")), "$.cases");
        assertThat(cases).isNotEmpty();
        for (Map<String, String> each : cases) {
            assertThat(select(Base64.getDecoder().decode(each.get("body")))).as(each.get("name")).isEqualTo(each.get("canonical"));
        }
    }

    @Test
    void givesEverySpellingOfAValueOneFormWithThatValue() throws IOException {
        for (long seed = 0; seed < 2000; seed++) {
            String first = write(new Random(seed), new Random(seed + 1), 4);
            String form = (String) select(first.getBytes(StandardCharsets.UTF_8));
            assertThat(form).as(first).isNotNull().isEqualTo(select(write(new Random(seed), new Random(seed + 2), 4).getBytes(StandardCharsets.UTF_8)));
            assertThat(parse(form)).as(first).isEqualTo(parse(first));
        }
    }

    @Test
    void acceptsADamagedBodyOnlyIfItIsStillJson() throws IOException {
        Random random = new Random(1);
        for (int i = 0; i < 5000; i++) {
            byte[] body = write(random, random, 3).getBytes(StandardCharsets.UTF_8);
            body[random.nextInt(body.length)] = (byte) (random.nextBoolean() ? random.nextInt() : "{}[]\",:\\u-+.e0".charAt(random.nextInt(14)));
            if (select(body) instanceof String form) {
                String text = new String(body, StandardCharsets.UTF_8).replaceAll("(?<![\\d.])0e\\d{9,}", "0"); // BigDecimal limits the exponent.
                assertThat(parse(form)).as(text).isEqualTo(parse(text));
            }
        }
    }

    @Test
    void comparesHugeInputAsRaw() throws IOException {
        for (String body : List.of("[".repeat(1 << 20), "1".repeat(1 << 20), "1e" + "9".repeat(1 << 20), "\"" + "\\\\".repeat(1 << 19))) {
            assertThat(select(body.getBytes(StandardCharsets.UTF_8))).isNull();
        }
    }

    @Test
    void sortsAWideObjectInsideDeepNesting() throws IOException {
        List<String> members = IntStream.range(100_000, 160_000).mapToObj(name -> "\"" + name + "\":1").toList();
        List<String> shuffled = new ArrayList<>(members);
        Collections.shuffle(shuffled, new Random(1));
        String nest = "{\"a\":".repeat(198) + "{%s}" + "}".repeat(198);
        assertThat(select(nest.formatted(String.join(",", shuffled)).getBytes(StandardCharsets.UTF_8)))
            .isEqualTo(nest.formatted(String.join(",", members)));
    }

    private static Object select(byte[] body) throws IOException {
        MockHttpServletRequest request = new MockHttpServletRequest();
        request.setContent(body);
        return Fingerprint.JSON.select(request);
    }

    /** Parses JSON with Jackson, independently of the guard. Numbers are normalized, so that 1.0 equals 1. */
    private static Object parse(String json) throws IOException {
        return normalize(MAPPER.readValue(json, Object.class));
    }

    private static Object normalize(Object value) {
        if (value instanceof Map<?, ?> members) {
            return members.entrySet().stream().collect(Collectors.toMap(Map.Entry::getKey, member -> normalize(member.getValue())));
        }
        if (value instanceof List<?> items) {
            return items.stream().map(JsonFingerprintTest::normalize).toList();
        }
        return value instanceof Number ? new BigDecimal(value.toString()).stripTrailingZeros() : Optional.ofNullable(value);
    }

    /**
     * Writes a random JSON value. {@code meaning} decides the value, and {@code spelling} decides its member order,
     * spaces and escapes.
     */
    private static String write(Random meaning, Random spelling, int depth) {
        int kind = meaning.nextInt(depth == 0 ? 3 : 6);
        String space = " \n".substring(spelling.nextInt(3));
        if (kind == 0) {
            return space + List.of("true", "false", "null").get(meaning.nextInt(3));
        }
        if (kind == 1) {
            BigDecimal number = BigDecimal.valueOf(meaning.nextLong() % (long) Math.pow(10, 1 + meaning.nextInt(15)), meaning.nextInt(60) - 30);
            return spelling.nextBoolean() ? number.toString() : number.unscaledValue() + "e" + -number.scale() + space;
        }
        if (kind == 2) {
            return writeString("", meaning, spelling);
        }
        List<String> members = new ArrayList<>();
        for (int i = meaning.nextInt(4); i > 0; i--) {
            members.add((kind == 3 ? "" : writeString("" + i, meaning, spelling) + space + ":") + write(meaning, spelling, depth - 1));
        }
        if (kind == 3) {
            return "[" + String.join("," + space, members) + "]";
        }
        Collections.shuffle(members, spelling);
        return "{" + space + String.join(",", members) + "}";
    }

    private static String writeString(String suffix, Random meaning, Random spelling) {
        StringBuilder json = new StringBuilder("\"");
        for (int i = meaning.nextInt(4); i > 0; i--) {
            int c = CHARACTERS[meaning.nextInt(CHARACTERS.length)];
            boolean escapes = c < ' ' || c == '"' || c == '\\' || spelling.nextBoolean();
            for (char unit : Character.toChars(c)) {
                json.append(escapes ? "\\u%04X".formatted((int) unit) : String.valueOf(unit));
            }
        }
        return json + suffix + "\"";
    }
}
