package adoption;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.Fingerprint;
import io.github.payonce.guard.Guard;
import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.IdempotencyGuard;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.mock.web.MockFilterConfig;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

class FilterTest {
    @Test
    void takesScopePartsAndAFingerprint() throws Exception {
        Database database = Database.createWithGuard();
        IdempotencyGuard filter = newFilter(database.source());
        filter.fingerprint = Fingerprint.JSON;
        Client client = newClient(filter);
        client.as("acme").expect("/", "k", "{\"a\":1,\"b\":2}", "200");
        client.as("acme").expect("/", "k", "{\"b\":2,\"a\":1.0}", "200 replay");
        client.as("globex").expect("/", "k", "{\"a\":1,\"b\":2}", "200");
        client.as("acme").expect("/", "k, k", "{\"a\":1,\"b\":2}", "200 replay");
        client.expect("/", "k", "{}", "400 scope_missing");
        GuardTesting.resetKeys(database.source(), "guard");
        client.as("acme").expect("/", "k", "{}", "200");
        assertThat(database.count("orders")).isEqualTo(3);
    }

    @Test
    void runsNoRequestWithoutAScopeWhenBuiltByItsConstructor() throws Exception {
        Database database = Database.createWithGuard();
        IdempotencyGuard filter = new IdempotencyGuard(database.source(), request -> null);
        filter.transaction = database.source();
        newClient(filter).expect("/", "k", "tea", "400 scope_missing", "400 scope_missing");
        assertThat(database.count("orders")).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keepsSchemasApart(boolean durableClaim) throws Exception {
        Database database = TenantsTest.createSchemas();
        IdempotencyGuard filter = IdempotencyGuard.scoped(database.source(), HttpServletRequest::getRemoteUser);
        filter.transaction = new TenantsTest.SchemaSetter(database.source());
        filter.durableClaim = durableClaim;
        Client client = newClient(filter);
        client.as("acme").expect("/", "k", "tea", "200", "200 replay");
        client.as("globex").expect("/", "k", "tea", "422 key_reused");
        assertThat(List.of(database.count("acme.orders"), database.count("globex.orders"))).containsExactly(1, 0);
    }

    @Test
    void runsOnH2OnlyWithTheStandIn() throws Exception {
        DataSource h2 = new DriverManagerDataSource("jdbc:h2:mem:filter;DB_CLOSE_DELAY=-1");
        new JdbcTemplate(h2).execute(Database.ORDERS);
        IdempotencyGuard filter = newFilter(h2);
        Logs.take();
        filter.init(new MockFilterConfig());
        assertThat(Logs.take()).contains("the database is H2");
        Client client = newClient(filter);
        client.as("acme").expect("/", "k", "tea", "500 internal_error");
        GuardTesting.StandIn standIn = GuardTesting.startStandIn();
        try (standIn) {
            client.expect("/", null, "tea", "200", "200");
            client.expect("/?decline", "k", "tea", "402");
        }
        assertThat(new JdbcTemplate(h2).queryForList("SELECT item FROM orders")).hasSize(2);
    }

    @Test
    void waitsForASleepingDatabaseAsLongAsItIsTold() throws Exception {
        DataSource sleeping = new DelegatingDataSource(Database.createWithGuard().source()) {
            @Override
            public Connection getConnection() throws SQLException {
                LockSupport.parkNanos(Guard.CLAIM_TIMEOUT.plusMillis(200).toNanos());
                return super.getConnection();
            }
        };
        IdempotencyGuard filter = newFilter(((DelegatingDataSource) sleeping).getTargetDataSource(), sleeping);
        filter.durableClaim = true;
        filter.claimTimeout = Duration.ofMillis(100);
        newClient(filter).as("acme").expect("/", "k", "tea", "503 database_unavailable");
        filter.claimTimeout = Duration.ofMinutes(1);
        newClient(filter).as("acme").expect("/", "k", "tea", "200");
    }

    private static IdempotencyGuard newFilter(DataSource database) {
        return newFilter(database, database);
    }

    private static IdempotencyGuard newFilter(DataSource database, DataSource claims) {
        IdempotencyGuard filter = IdempotencyGuard.scoped(claims, request -> Arrays.asList(request.getHeader("Tenant"), request.getRemoteUser()));
        filter.transaction = database;
        return filter;
    }

    private static Client newClient(IdempotencyGuard filter) {
        Filter withoutInit = filter::doFilter;
        return new Client(MockMvcBuilders.standaloneSetup(new Handler()).addFilters(withoutInit).build(), null);
    }

    @RestController
    static class Handler {
        @PostMapping("/")
        public ResponseEntity<Void> create(HttpServletRequest request) throws SQLException {
            try (Statement insert = Claim.of(request).tx().createStatement()) {
                insert.execute("INSERT INTO orders (item) VALUES ('tea')");
            }
            return ResponseEntity.status(request.getQueryString() == null ? 200 : 402).build();
        }
    }
}
