package adoption;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.platform.engine.discovery.ClassNameFilter;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/**
 * Runs the JUnit tests of this package whose class name matches the argument, or all of them if it is empty. They test
 * adding the Spring Boot starter to an existing application.
 */
public final class Main {
    private Main() {
    }

    public static void main(String[] arguments) {
        Logs.install();
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectPackage("adoption"))
            .filters(ClassNameFilter.includeClassNamePatterns(".*(" + arguments[0] + ").*"))
            .configurationParameter("junit.jupiter.execution.timeout.default", "5m").build(), listener);
        TestExecutionSummary summary = listener.getSummary();
        StringWriter failures = new StringWriter();
        summary.printFailuresTo(new PrintWriter(failures), 8);
        System.out.print(failures.toString().replaceAll("(?s)DO \\$payonce\\$.*?\\$payonce\\$", "(guard.sql)").replaceAll("(?m)^(.{400}).+", "$1"));
        System.out.println(summary.getTestsSucceededCount() + " of " + summary.getTestsFoundCount() + " tests passed");
        System.exit(summary.getTestsSucceededCount() > 0 && summary.getTotalFailureCount() == 0 ? 0 : 1);
    }
}
