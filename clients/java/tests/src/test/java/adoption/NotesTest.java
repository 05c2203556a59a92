package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.jayway.jsonpath.JsonPath;
import io.github.payonce.guard.Doubt;
import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.Reconciler;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.Verdict;
import io.github.payonce.spring.WithStandInClaim;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests what notes and references do without a database. */
@WithStandInClaim
class NotesTest {
    @Test
    void derivesTheSharedReferences() throws IOException {
        List<Map<String, String>> cases = JsonPath.read(new File("../../testdata/references.json"), "$");
        assertThat(cases).isNotEmpty().allSatisfy(each -> {
            Doubt doubt = new Doubt("s", "k", "RUN", Map.of(), each.get("downstream_key"), null, null);
            assertThat(doubt.reference(each.get("step"))).isEqualTo(each.get("reference"));
        });
        assertThatIllegalArgumentException().isThrownBy(() -> GuardTesting.newClaim("k").reference(""));
    }

    @Test
    void refusesANoteThatCannotBeStored() {
        for (Object note : Arrays.asList(null, "{}", List.of(), Map.of("a", Double.NaN), Map.of("a", "\\\0"),
                Map.of("\0", 1), Map.of("a", "\ud800"), Map.of("a", new Object()), Map.of("ab", "é".repeat(1020)))) {
            assertThatIllegalArgumentException().isThrownBy(() -> RunOptions.defaults().note(note))
                .withMessageStartingWith("a note");
        }
    }

    @Test
    void runsAWebhookAndFindsNoDoubts() throws Exception {
        Reconciler reconciler = new Reconciler(null);
        List<String> seen = new ArrayList<>();
        Reconciler.Settle<String> settle = (tx, doubt, charge) -> Verdict.paid(seen.add(doubt.key() + charge));
        assertThat(reconciler.reconcile(Map.of(), Doubt::key, settle)).isEqualTo(new Reconciler.Counts(0, 0, 0, 0, 0));
        assertThat(reconciler.confirmPaid("s", "k", "1", settle)).isTrue();
        assertThat(seen).containsExactly("k1");
    }
}
