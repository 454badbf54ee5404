import java.io.PrintStream;
import java.io.PrintWriter;
import java.util.Arrays;
import java.util.Set;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** RunTests CLASS[#METHOD]...: runs JUnit tests, and prints a line for each, then the failures and the totals. */
public class RunTests implements TestExecutionListener {
    /** Tests that use the objects of a server in the same JVM. They run only when they are named. */
    private static final Set<String> EXCLUDED = Set.of("testPathValidation", "testWatcherCount");

    private static final PrintStream OUT = System.out;

    public static void main(String[] tests) {
        System.setOut(System.err); // Keeps the tests' own output apart from the results.
        var request = LauncherDiscoveryRequestBuilder.request()
            .selectors(Arrays.stream(tests).map(test -> DiscoverySelectors.selectClass(test.split("#")[0])).toList())
            .filters((PostDiscoveryFilter) test -> FilterResult.includedIf(isSelected(test, Set.copyOf(Arrays.asList(tests)))))
            .configurationParameter("junit.jupiter.execution.timeout.default", "5m")
            .build();
        var listener = new SummaryGeneratingListener();
        LauncherFactory.create().execute(request, listener, new RunTests());

        var summary = listener.getSummary();
        summary.printFailuresTo(new PrintWriter(OUT), 12);
        OUT.printf("%d passed, %d failed, %d skipped in %d s%n", summary.getTestsSucceededCount(), summary.getTotalFailureCount(),
            summary.getTestsSkippedCount() + summary.getTestsAbortedCount(), (summary.getTimeFinished() - summary.getTimeStarted()) / 1000);
        System.exit(summary.getTotalFailureCount() == 0 && summary.getTestsSucceededCount() > 0 ? 0 : 1);
    }

    private static boolean isSelected(TestDescriptor test, Set<String> selection) {
        if (!(test.getSource().orElse(null) instanceof MethodSource method)) {
            return true;
        }
        return selection.contains(method.getClassName() + "#" + method.getMethodName())
            || selection.contains(method.getClassName()) && !EXCLUDED.contains(method.getMethodName());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (test.isTest() && test.getSource().orElse(null) instanceof MethodSource method) {
            var parameters = method.getMethodParameterTypes().isEmpty() ? "" : " " + test.getDisplayName();
            OUT.printf("%s %s#%s%s%n", result.getStatus(), method.getJavaClass().getSimpleName(), method.getMethodName(), parameters);
        }
    }
}
