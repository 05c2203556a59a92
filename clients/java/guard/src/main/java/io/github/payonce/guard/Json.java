package io.github.payonce.guard;

/** The application's JSON library, which encodes and decodes the results of jobs. */
public interface Json {
    /** Returns a value as JSON in UTF-8. */
    byte[] encode(Object value) throws Exception;

    /** Returns the value that {@link #encode} has written. */
    <T> T decode(byte[] json, Class<T> type) throws Exception;

    /** Uses an ObjectMapper of Jackson 2 or 3. */
    static Json ofJackson(Object mapper) {
        return Jackson.wrap(mapper);
    }
}
