package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** If a filter has consumed the body, a request for another amount would look like a retry. */
class LostBodyTest extends OnTomcat {
    private static final String PART = "--cut\r\nContent-Disposition: form-data; name=\"amount\"\r\n\r\n"
        + "1000000000000000000000000\r\n";

    @ParameterizedTest
    @CsvSource({
        "/pay, application/json, false", "/pay, application/json, true", "/pay, application/vnd.platform+json, false",
        "/pay, application/x-www-form-urlencoded, false", "/pay?status=201, application/x-www-form-urlencoded, false",
        "/pay, multipart/form-data; boundary=cut, false"})
    void refusesAConsumedBody(String path, String type, boolean isChunked) throws Exception {
        String body = type.startsWith("multipart") ? PART + "--cut--\r\n" : "amount=10";
        filters = List.of((request, response, chain) -> {
            request.getInputStream().readAllBytes();
            chain.doFilter(request, response);
        });
        assertThat(send(path, type, body, isChunked)).isEqualTo("500");
        assertThat(CHARGES).hasValue(0);
        filters = List.of();
        assertThat(send(path, type, body, isChunked)).isEqualTo("201");
        assertThat(send(path, type, body.replace("10", "99"), isChunked)).isEqualTo("422 key_reused");
    }

    @ParameterizedTest
    @CsvSource({
        "application/json, true", "application/json, false", "application/x-www-form-urlencoded, true",
        "multipart/form-data; boundary=cut, false"})
    void acceptsAnEmptyBody(String type, boolean isChunked) throws Exception {
        assertThat(send("/pay", type, type.startsWith("multipart") ? "--cut--\r\n" : "", isChunked)).isEqualTo("201");
    }

    private String send(String path, String type, String text, boolean isChunked) throws Exception {
        BodyPublisher body = BodyPublishers.ofString(text);
        return summarize(send(newRequest(path).header("Content-Type", type)
            .POST(isChunked ? BodyPublishers.fromPublisher(body) : body)));
    }
}
