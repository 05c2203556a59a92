package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class WorkerTest {
    private static final Pattern OPTIONAL_JAR =
        Pattern.compile("(tomcat|servlet|web|springdoc|jpa|hibernate|spring-data|aspect|test|mybatis)[^/]*\\.jar$");

    @Test
    void runsJobsWithoutWebLibraries() throws Exception {
        String path = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(OPTIONAL_JAR.asPredicate().negate()).collect(Collectors.joining(File.pathSeparator));
        Process worker = new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC", "-cp", path, Worker.class.getName(), Database.createWithGuard().name())
            .redirectErrorStream(true).start();
        String output = new String(worker.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(output).contains("plain: false true; scheduled: false true; rows: 2");
        assertThat(worker.waitFor()).as(output).isZero();
    }
}
