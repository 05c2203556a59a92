package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.spring.WithStandInClaim;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.test.web.servlet.MockMvc;

@OrdersSlice
class SliceTest {
    @Autowired
    private OrdersInMemory orders;
    private Client client;

    @BeforeEach
    void connect(@Autowired MockMvc mvc) {
        client = new Client(mvc, null);
        orders.items.clear();
        Logs.take();
    }

    @Test
    @WithStandInClaim
    void runsEveryRequestWithTheStandIn() throws Exception {
        assertThat(client.expect("/orders", "k", "tea", "201", "201")).matches("null k [-0-9a-f]{36}");
        client.expect("/orders", null, "tea", "201");
        client.expect("/optional", null, "tea", "200");
        assertThat(client.expect("/events", null, "", "200", "200")).isEqualTo("true");
        assertThat(orders.items).hasSize(4);
        assertThat(Logs.take()).isEmpty();
    }

    @Test
    void saysThatItIsNotGuardedWithoutTheStandIn() throws Exception {
        client.expect("/optional", "k", "tea", "200");
        assertThat(Logs.take()).contains("not guarded in a test slice", "@WithStandInClaim");
        assertThatThrownBy(() -> client.expect("/orders", "k", "tea", "500")).hasMessageContaining("@WithStandInClaim");
        assertThat(orders.items).hasSize(1);
    }
}
