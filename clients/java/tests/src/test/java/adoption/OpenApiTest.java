package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import com.jayway.jsonpath.DocumentContext;
import com.jayway.jsonpath.JsonPath;
import io.github.payonce.spring.Idempotent;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.models.Components;
import io.swagger.v3.oas.models.OpenAPI;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.Bean;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;

class OpenApiTest extends OnPostgres {
    private DocumentContext document;

    @BeforeEach
    void fetchDocument() throws Exception {
        document = JsonPath.parse(client.mvc().perform(MockMvcRequestBuilders.get("/v3/api-docs")).andReturn().getResponse().getContentAsString());
    }

    @Test
    void listsTheHeaderButNotTheClaim() {
        assertThat(read("/orders", "parameters[*].name")).containsExactly("Idempotency-Key");
        assertThat(read("/orders", "parameters[*].required")).containsExactly(true);
        assertThat(read("/optional", "parameters[*].required")).containsExactly(false);
        assertThat(read("/documented", "parameters[*].required")).containsExactly(true);
        assertThat(document.<Map<String, Object>>read("$.paths./numbered.post")).doesNotContainKey("parameters");
        assertThat(document.jsonString()).doesNotContain("downstreamKey", "x-payonce");
    }

    @Test
    void listsTheResponsesOfTheGuard() {
        assertThat(read("/orders", "responses.400..code.enum[*]")).contains("idempotency_key_missing", "scope_missing");
        assertThat(read("/orders", "responses.409..code.enum[*]")).containsExactly("key_in_progress", "outcome_unknown");
        assertThat(read("/orders", "responses.422..code.enum[*]")).containsExactly("key_reused");
        assertThat(read("/orders", "responses.409.headers.Retry-After..type")).containsExactly("integer");
        assertThat(read("/orders", "responses.200.headers.Idempotency-Replayed..type")).containsExactly("string");
    }

    @Test
    void keepsTheResponsesOfTheApplication() {
        assertThat(document.<String>read("$.paths./documented.post.responses.422.description")).contains("Sold out", "key_reused");
        assertThat(read("/documented", "responses.422.content['application/problem+json'].schema.anyOf[*]")).hasSize(2);
        assertThat(document.<String>read("$.paths./documented.post.responses.409.description")).contains("Shared", "key_in_progress");
        assertThat(document.<Object>read("$.paths./unguarded").toString() + document.<Object>read("$.components")).doesNotContain("Idempotency", "key_");
    }

    private List<Object> read(String path, String query) {
        return document.read("$.paths." + path + ".post." + query);
    }

    @RestController
    static class Documented {
        @Bean
        static OpenAPI shopDocument() {
            return new OpenAPI().components(new Components()
                .addResponses("Conflict", new io.swagger.v3.oas.models.responses.ApiResponse().description("Shared")));
        }

        @PostMapping("/documented")
        @Idempotent
        @ApiResponse(responseCode = "409", ref = "Conflict")
        @ApiResponse(responseCode = "422", description = "Sold out",
            content = @Content(mediaType = "application/problem+json", schema = @Schema(implementation = OrdersController.Order.class)))
        public void create(@RequestHeader(name = "idempotency-key", required = false) String key) {
        }

        @PostMapping("/unguarded")
        @ApiResponse(responseCode = "409", ref = "Conflict")
        public void createUnguarded() {
        }
    }
}
