package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import com.jayway.jsonpath.JsonPath;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.request.MockHttpServletRequestBuilder;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.context.WebApplicationContext;

/** Sends requests as the user admin. */
record Client(MockMvc mvc, String tenant) {
    Client(WebApplicationContext context) {
        this(MockMvcBuilders.webAppContextSetup(context).build(), null);
    }

    Client as(String other) {
        return new Client(mvc, other);
    }

    MockHttpServletResponse send(String path, String key, String json) throws Exception {
        MockHttpServletRequestBuilder request = MockMvcRequestBuilders.post(path).contentType("application/json").content(json).with(built -> {
            built.setRemoteUser("admin");
            return built;
        });
        if (key != null) {
            request.header("Idempotency-Key", key);
        }
        if (tenant != null) {
            request.header("Tenant", tenant);
        }
        return mvc.perform(request).andReturn().getResponse();
    }

    /**
     * Sends the same request once for each summary, such as "201 replay" or "422 key_reused", and checks that the
     * responses match in order. item is an item's name or a whole JSON body. Returns the last response's body.
     */
    String expect(String path, String key, String item, String... summaries) throws Exception {
        String body = null;
        for (String summary : summaries) {
            MockHttpServletResponse response = send(path, key, item.startsWith("{") ? item : "{\"item\":\"" + item + "\"}");
            body = response.getContentAsString();
            assertThat(summarize(response)).as("%s %s %s", tenant, path, item).isEqualTo(summary);
        }
        return body;
    }

    static String summarize(MockHttpServletResponse response) throws Exception {
        return response.getStatus() + (response.containsHeader("Idempotency-Replayed") ? " replay"
            : "application/problem+json".equals(response.getContentType()) ? " " + JsonPath.<String>read(response.getContentAsString(), "$.code") : "");
    }
}
