package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.Values;
import io.github.payonce.spring.WithFreshKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;

@WithFreshKeys
class OptionsTest extends OnPostgres {
    @Test
    void storesTheScopeWithItsParts() throws Exception {
        client.as("a\"\\\t/é").expect("/tenant/orders", "k", "tea", "201");
        client.expect("/orders", "k", "tea", "201");
        assertThat(jdbc.queryForList("SELECT scope FROM guard.idempotency_keys", String.class))
            .containsExactlyInAnyOrder("admin", "[\"a\\\"\\\\\\t/é\",\"admin\"]");
        client.expect("/tenant/orders", "k", "tea", "400 scope_missing");
        client.as("").expect("/tenant/orders", "k", "tea", "400 scope_missing");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/orders", "/charges"})
    void runsOnceForAHeaderThatRepeatsItsKey(String path) throws Exception {
        client.expect(path, "k, k", "tea", "201");
        client.expect(path, "k", "tea", "201 replay");
        client.expect(path, "k,k ,k", "tea", "201 replay");
        client.expect(path, "\"old, old\"", "tea", "201"); // stores the whole header as a key
        client.expect(path, "old, old", "tea", "201 replay");
        client.expect(path, "k,a", "tea", "201", "201 replay");
        assertThat(jdbc.queryForList("SELECT key FROM guard.idempotency_keys", String.class))
            .containsExactlyInAnyOrder("k", "old, old", "k,a");
    }

    @Test
    void formatsScopes() {
        assertThat(Stream.of(List.of(17), new long[] {1, 2}, new String[] {"a,b", "c"}, List.of(), new String[] {"a", null}).map(Values::formatScope))
            .containsExactly("17", "[\"1\",\"2\"]", "[\"a,b\",\"c\"]", "", "");
        assertThatThrownBy(() -> Values.formatScope(List.of("a", new Object()))).hasMessageContaining("java.lang.Object");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/json/orders", "/json/charges"})
    void comparesJsonByItsMeaning(String path) throws Exception {
        String first = client.expect(path, "k", "{\"item\":\"tea\",\"note\":\"n\"}", "201");
        assertThat(client.expect(path, "k", "{ \"note\": \"\\u006e\", \"item\": \"tea\" }", "201 replay")).isEqualTo(first);
        assertThat(client.expect(path, "k", "{\"item\":\"tea\",\"note\":\"m\"}", "422 key_reused")).contains("may have succeeded");
        client.expect(path + "?other", "k", "{\"item\":\"tea\",\"note\":\"n\"}", "422 key_reused");
        client.expect(path, "inexact", "{\"item\":\"tea\",\"n\":1234567890123456}", "201", "201 replay");
        client.expect(path, "inexact", "{\"item\":\"tea\", \"n\":1234567890123456}", "422 key_reused");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/json/orders", "/json/charges", "/selected"})
    void replaysAKeyThatWasComparedByItsBytes(String path) throws Exception {
        String body = "{\"note\": \"n\", \"item\": \"tea\"}";
        client.expect("/charges", "k", body, "201");
        client.expect("/charges", "k", body.replace(" ", ""), "422 key_reused");
        jdbc.update("UPDATE guard.idempotency_keys SET request_path = ?", "POST " + path);
        client.expect(path, "k", body, "201 replay");
    }

    @Test
    void comparesWhatAnExpressionSelects() throws Exception {
        client.expect("/selected", "k", "{\"item\":\"tea\",\"note\":\"1\"}", "201");
        client.expect("/selected", "k", "{\"item\":\"tea\",\"note\":\"2\"}", "201 replay");
        client.expect("/selected", "k", "coffee", "422 key_reused");
        assertThat(DATABASE.count("guard.idempotency_keys WHERE request_hash = sha256('[\"tea\",\"5\"]')")).isOne();
        client.expect("/selected", "null", "{\"item\":\"raw\",\"note\":\"1\"}", "201", "201 replay");
        client.expect("/selected", "null", "{\"item\":\"raw\",\"note\":\"2\"}", "422 key_reused");
        assertThatThrownBy(() -> client.expect("/selected", "object", "object", "500")).hasMessageContaining("fingerprint needs a string");
        assertThat(countOrders("object") + DATABASE.count("guard.idempotency_keys WHERE key = 'object'")).isZero();
    }

    @Test
    void replaysEachCookie() throws Exception {
        MockHttpServletResponse first = client.send("/cookies", "k", "");
        MockHttpServletResponse replay = client.send("/cookies", "k", "");
        assertThat(replay.getHeader("Idempotency-Replayed")).isEqualTo("true");
        assertThat(replay.getHeaders("Set-Cookie")).hasSize(2).isEqualTo(first.getHeaders("Set-Cookie"));
        assertThat(replay.getHeaders("Content-Disposition")).containsExactly("attachment; filename=\"a,b.txt\"");
    }

    @Test
    void allowsAnotherOrigin() throws Exception {
        String origin = "https://shop.example";
        assertThat(client.mvc().perform(MockMvcRequestBuilders.options("/orders").header("Origin", origin).header("Access-Control-Request-Method", "POST")
            .header("Access-Control-Request-Headers", "idempotency-key")).andReturn().getResponse().getHeader("Access-Control-Allow-Headers"))
            .isEqualTo("idempotency-key");
        List<String> results = new ArrayList<>();
        for (String item : List.of("tea", "tea", "coffee")) {
            MockHttpServletResponse response = client.mvc().perform(MockMvcRequestBuilders.post("/numbered").header("Origin", origin).with(request -> {
                request.setRemoteUser("admin");
                return request;
            }).contentType("application/json").content("{\"note\":\"k\",\"item\":\"" + item + "\"}")).andReturn().getResponse();
            results.add(response.getStatus() + " " + response.getHeader("Idempotency-Replayed"));
            assertThat(response.getHeaders("Access-Control-Allow-Origin")).containsExactly(origin);
            assertThat(response.getHeader("Access-Control-Expose-Headers")).isEqualTo("Idempotency-Replayed, Retry-After");
        }
        assertThat(results).containsExactly("201 null", "201 true", "422 null");
    }
}
