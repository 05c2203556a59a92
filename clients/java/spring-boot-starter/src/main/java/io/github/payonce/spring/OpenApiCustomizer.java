package io.github.payonce.spring;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Contract;
import io.swagger.v3.oas.models.OpenAPI;
import io.swagger.v3.oas.models.Operation;
import io.swagger.v3.oas.models.headers.Header;
import io.swagger.v3.oas.models.media.ComposedSchema;
import io.swagger.v3.oas.models.media.Content;
import io.swagger.v3.oas.models.media.IntegerSchema;
import io.swagger.v3.oas.models.media.MediaType;
import io.swagger.v3.oas.models.media.ObjectSchema;
import io.swagger.v3.oas.models.media.Schema;
import io.swagger.v3.oas.models.media.StringSchema;
import io.swagger.v3.oas.models.parameters.HeaderParameter;
import io.swagger.v3.oas.models.parameters.Parameter;
import io.swagger.v3.oas.models.responses.ApiResponse;
import io.swagger.v3.oas.models.responses.ApiResponses;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.springdoc.core.customizers.GlobalOpenApiCustomizer;
import org.springdoc.core.customizers.GlobalOperationCustomizer;
import org.springdoc.core.utils.SpringDocUtils;
import org.springframework.web.method.HandlerMethod;

/** Adds the key's header and the guard's responses to springdoc's document. */
final class OpenApiCustomizer implements GlobalOperationCustomizer, GlobalOpenApiCustomizer {
    private static final String KEY = "Idempotency-Key";
    private static final String PROBLEM_TYPE = "application/problem+json";
    /**
     * A temporary OpenAPI extension field that marks a guarded operation. The guard waits until the whole document is built, and then changes the
     * responses of the marked operations. It must wait because a response may refer to the document's components.
     */
    private static final String MARK = "x-payonce-guarded";

    OpenApiCustomizer() {
        SpringDocUtils.getConfig().addRequestWrapperToIgnore(Claim.class);
    }

    @Override
    public Operation customize(Operation operation, HandlerMethod handler) {
        Idempotent route = handler.getMethodAnnotation(Idempotent.class);
        if (route == null) {
            return operation;
        }
        operation.addExtension(MARK, true);
        if (route.key().isEmpty()) {
            List<Parameter> own = operation.getParameters() == null ? List.of() : operation.getParameters();
            Parameter header = own.stream().filter(each -> "header".equals(each.getIn()) && KEY.equalsIgnoreCase(each.getName())).findAny().orElse(null);
            if (header == null) {
                operation.addParametersItem(new HeaderParameter().name(KEY).required(!route.optional()).schema(new StringSchema().minLength(1).maxLength(255))
                    .description("A unique key for this operation, such as a UUID. A retry with the same key gets the first response."));
            } else if (!route.optional()) {
                header.setRequired(true);
            }
        }
        return operation;
    }

    @Override
    public void customise(OpenAPI document) {
        if (document.getPaths() == null) {
            return;
        }
        document.getPaths().values().stream().flatMap(path -> path.readOperations().stream()).forEach(operation -> {
            if (operation.getExtensions() != null && operation.getExtensions().remove(MARK) != null) {
                ApiResponses responses = operation.getResponses() == null ? new ApiResponses() : operation.getResponses();
                responses.replaceAll((status, own) -> status.matches("[234]..|default") ? allowReplay(copy(document, own)) : own);
                for (int status : List.of(400, 409, 422)) {
                    addProblems(responses.computeIfAbsent(Integer.toString(status), _ -> new ApiResponse()), status);
                }
                operation.setResponses(responses);
            }
        });
    }

    /** Copies a response before it is changed, because responses from exception handlers and from the components are shared between operations. */
    private static ApiResponse copy(OpenAPI document, ApiResponse response) {
        ApiResponse own = response;
        if (own.get$ref() != null) {
            Map<String, ApiResponse> shared = document.getComponents() == null ? null : document.getComponents().getResponses();
            own = shared == null ? null : shared.get(own.get$ref().replace("#/components/responses/", ""));
            if (own == null) {
                return new ApiResponse().$ref(response.get$ref());
            }
        }
        ApiResponse copy = new ApiResponse().description(own.getDescription()).extensions(own.getExtensions());
        copy.setLinks(own.getLinks());
        copy.setHeaders(own.getHeaders() == null ? null : new LinkedHashMap<>(own.getHeaders()));
        if (own.getContent() != null) {
            copy.content(new Content()).getContent().putAll(own.getContent());
        }
        return copy;
    }

    private static ApiResponse allowReplay(ApiResponse response) {
        return response.addHeaderObject("Idempotency-Replayed",
            new Header().description("Present if this is the stored response of an earlier request.").schema(new StringSchema()._enum(List.of("true"))));
    }

    private static void addProblems(ApiResponse response, int status) {
        Map<String, String> titles = Contract.PROBLEMS.values().stream().filter(problem -> problem.status() == status)
            .collect(Collectors.toMap(Contract.Problem::code, Contract.Problem::title, (first, second) -> first, TreeMap::new));
        String description = titles.entrySet().stream().map(each -> "`" + each.getKey() + "`: " + each.getValue() + ".").collect(Collectors.joining("\n\n"));
        response.setDescription(response.getDescription() == null ? description : response.getDescription() + "\n\n" + description);
        Schema<?> problem = new ObjectSchema().addProperty("code", new StringSchema()._enum(List.copyOf(titles.keySet())))
            .addProperty("status", new IntegerSchema());
        List.of("type", "title", "detail", "retry").forEach(name -> problem.addProperty(name, new StringSchema()));
        if (response.getContent() == null) {
            response.setContent(new Content());
        }
        response.getContent().merge(PROBLEM_TYPE, new MediaType().schema(problem), (own, added) -> own.getSchema() == null ? own
            : new MediaType().examples(own.getExamples()).schema(new ComposedSchema().addAnyOfItem(own.getSchema()).addAnyOfItem(problem)));
        if (Contract.PROBLEMS.values().stream().anyMatch(each -> each.status() == status && each.retryAfter() > 0)) {
            response.addHeaderObject("Retry-After", new Header().description("Seconds to wait before retrying with the same key.").schema(new IntegerSchema()));
        }
    }
}
