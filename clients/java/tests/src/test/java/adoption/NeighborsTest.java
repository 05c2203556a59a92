package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.mock.web.DelegatingServletOutputStream;
import org.springframework.web.cors.CorsConfiguration;
import org.springframework.web.filter.CorsFilter;
import org.springframework.web.filter.ServerHttpObservationFilter;

/** Tests guarded and unguarded routes beside filters that do not change a response's meaning. */
class NeighborsTest extends OnTomcat {
    /** Takes the stream before the handler runs, and closes it before the filters around it return. */
    static final Filter COMPRESS = (request, response, chain) -> {
        ((HttpServletResponse) response).setHeader("Content-Encoding", "gzip");
        try (GZIPOutputStream zipped = new GZIPOutputStream(response.getOutputStream())) {
            chain.doFilter(request, new HttpServletResponseWrapper((HttpServletResponse) response) {
                @Override
                public ServletOutputStream getOutputStream() {
                    return new DelegatingServletOutputStream(zipped);
                }
            });
        }
    };
    static final Filter CORS = new CorsFilter(request -> new CorsConfiguration().applyPermitDefaultValues());

    @ParameterizedTest
    @CsvSource({"201, false", "201, true", "303, true", "402, true"})
    void worksBesideTracingCompressionCorsAndSessions(int status, boolean compressesInFilter) throws Exception {
        List<String> spans = new CopyOnWriteArrayList<>();
        filters = compressesInFilter ? List.of(trace(spans), CORS, COMPRESS) : List.of(trace(spans), CORS);
        for (String replayed : List.of("", " replay")) {
            HttpResponse<byte[]> response = send(newRequest("/pay?status=" + status)
                .header("Origin", "https://shop.example").header("Accept-Encoding", "gzip"));
            assertThat(summarize(response)).isEqualTo(status + replayed);
            assertThat(new GZIPInputStream(new ByteArrayInputStream(response.body()))).hasContent(Shop.RECEIPT);
            assertThat(response.headers().allValues("Access-Control-Allow-Origin")).containsExactly("*");
            assertThat(response.headers().allValues("Location")).containsExactly("/thanks");
            assertThat(response.headers().allValues("Set-Cookie")).hasSize(replayed.isEmpty() ? 1 : 0);
        }
        Awaitility.await().until(() -> spans.size() == 2);
        assertThat(spans).containsOnly("/pay " + status);
        assertThat(CHARGES).hasValue(1);
        assertThat(Logs.take()).isEmpty();
    }

    @Test
    void respondsAfterAForward() throws Exception {
        for (String summary : List.of("201", "201 replay")) {
            HttpResponse<byte[]> response = send(newRequest("/forward"));
            assertThat(summarize(response)).isEqualTo(summary);
            assertThat(readText(response)).isEqualTo(Shop.RECEIPT);
        }
    }

    @Test
    void leavesUnguardedRoutesStreamingAndAsynchronous() throws Exception {
        assertThat(readText(send(newRequest("/async")))).isEqualTo("later");
        CountDownLatch received = new CountDownLatch(1);
        filters = List.of((request, response, chain) -> {
            response.getOutputStream().print("first");
            response.getOutputStream().flush();
            Awaitility.await().forever().until(() -> received.getCount() == 0);
        });
        try (InputStream body = HTTP.send(newRequest("/").build(), HttpResponse.BodyHandlers.ofInputStream()).body()) {
            assertThat(body.readNBytes(5)).asString(StandardCharsets.UTF_8).isEqualTo("first");
        } finally {
            received.countDown();
        }
    }

    private static Filter trace(List<String> spans) {
        ObservationRegistry registry = ObservationRegistry.create();
        registry.observationConfig().observationHandler(new ObservationHandler<>() {
            @Override
            public boolean supportsContext(Observation.Context span) {
                return true;
            }

            @Override
            public void onStop(Observation.Context span) {
                spans.add(span.getLowCardinalityKeyValue("uri").getValue() + " "
                    + span.getLowCardinalityKeyValue("status").getValue());
            }
        });
        return new ServerHttpObservationFilter(registry);
    }
}
