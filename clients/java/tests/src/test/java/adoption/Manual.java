package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;

/** Puts code blocks of the package's pages on the class path, so that tests run what readers copy. */
final class Manual {
    private static final Pattern BLOCK = Pattern.compile("(?s)```\\w+\n(.*?)```");

    private Manual() {
    }

    /** Returns the first code block of a page that contains the given text. */
    static String readBlock(String page, String text) {
        try {
            return BLOCK.matcher(Files.readString(Path.of("..", page))).results().map(found -> found.group(1))
                .filter(block -> block.contains(text)).findFirst().orElseThrow();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static Path writeResource(String name, String text) {
        try {
            URI classes = URI.create(Manual.class.getProtectionDomain().getCodeSource().getLocation().toString());
            return Files.writeString(Path.of(classes).resolve(name), text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static void compile(String name, String source) {
        Path file = writeResource(name + ".java", source);
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", "-parameters",
            "-cp", System.getProperty("java.class.path"), "-d", file.getParent().toString(), file.toString())).isZero();
    }
}
