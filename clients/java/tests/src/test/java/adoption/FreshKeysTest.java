package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.payonce.spring.WithFreshKeys;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.RepeatedTest;
import org.springframework.transaction.annotation.Transactional;

@Transactional
@WithFreshKeys
class FreshKeysTest extends OnPostgres {
    @RepeatedTest(2)
    void runsTheHandlerInEachTest() throws Exception {
        client.expect("/charges", "constant", "fresh", "201", "201 replay");
        assertThat(countOrders("fresh")).isOne();
    }

    @AfterAll
    static void leavesOnlyTheConnectionOfTheApplication() {
        DATABASE.awaitConnections(1);
    }
}
