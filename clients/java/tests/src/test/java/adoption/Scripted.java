package adoption;

import io.github.payonce.guard.Claim;
import io.github.payonce.guard.IdempotencyGuard;
import io.github.payonce.spring.Idempotent;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import javax.sql.DataSource;
import org.apache.ibatis.annotations.Options;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.test.web.servlet.request.MockMvcRequestBuilders;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.WebApplicationContext;

/** Routes that run a {@link Script} supplied by the test. The script's SQL goes through the chosen {@link Layer}. */
@RestController
@RequestMapping("/scripted")
class Scripted {
    enum Layer { FILTER, JDBC, MYBATIS, JPA }

    record Sql(Consumer<String> writer, Function<String, Object> reader) {
        Sql(JdbcTemplate jdbc) {
            this(jdbc::execute, query -> jdbc.queryForObject(query, Object.class));
        }

        void run(String statement) {
            writer.accept(statement);
        }

        String read(String query) {
            return reader.apply(query).toString();
        }
    }

    interface Script {
        /** Returns the status of the response. */
        int run(Sql sql, Claim claim) throws Exception;
    }

    interface Mapper {
        @Update("${sql}")
        void run(String sql);

        @Select("${sql}")
        @Options(flushCache = Options.FlushCachePolicy.TRUE)
        String read(String sql);
    }

    private volatile Script script;
    private volatile Function<Claim, Sql> layer;
    private Client client;
    private Client withLongLease;
    private String path;

    /**
     * Sets the script and the data layer for the following requests. {@code claims} is the guard's own pool, and
     * matters only for {@link Layer#FILTER}.
     */
    Scripted use(WebApplicationContext context, Layer chosen, DataSource claims, Script handler) throws Exception {
        DataSource pool = context.getBean(DataSource.class);
        Sql shared = switch (chosen) {
            case FILTER -> null;
            case JDBC -> new Sql(new JdbcTemplate(pool));
            case MYBATIS -> openMapper(pool);
            case JPA -> openEntities(context.getBean(EntityManagerFactory.class));
        };
        script = handler;
        layer = claim -> shared != null ? shared : new Sql(new JdbcTemplate(new SingleConnectionDataSource(claim.tx(), true)));
        path = chosen == Layer.FILTER ? "/scripted/filter" : "/scripted";
        client = newClient(context, claims, 60);
        withLongLease = newClient(context, claims, 120);
        return this;
    }

    /** Switches to another of the routes below. */
    void choose(String route) {
        path = "/scripted/" + route;
    }

    String send(String key, String body) throws Exception {
        return Client.summarize(client.send(path, key, body));
    }

    /** Works like send, but with a lease of 120 seconds instead of 60, as on a server with other settings. */
    String sendWithLongLease(String key, String body) throws Exception {
        return Client.summarize(withLongLease.send(path, key, body));
    }

    CompletableFuture<String> sendInBackground(String key) {
        return new CompletableFuture<String>().completeAsync(() -> {
            try {
                return send(key, "{}");
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }, task -> new Thread(task).start());
    }

    @PostMapping(headers = "Lease=60")
    @Idempotent(transaction = true)
    public ResponseEntity<Void> run(Claim claim) {
        try {
            return ResponseEntity.status(script.run(layer.apply(claim), claim)).build();
        } catch (Exception e) {
            return ResponseEntity.status(500).build();
        }
    }

    @PostMapping(headers = "Lease=120")
    @Idempotent(transaction = true, lease = "120s")
    public ResponseEntity<Void> runWithLongLease(Claim claim) {
        return run(claim);
    }

    @PostMapping("/read-committed")
    @Idempotent(transaction = true, isolation = Isolation.READ_COMMITTED)
    public ResponseEntity<Void> runAtReadCommitted(Claim claim) {
        return run(claim);
    }

    @PostMapping("/recovering")
    @Idempotent(transaction = true, recovers = true)
    public ResponseEntity<Void> runOrRecover(Claim claim) {
        return run(claim);
    }

    /**
     * Reserved for the test that expects the warning about a table locked after the snapshot. The guard checks for that
     * only on a route's first successful request, so no other test may use this route.
     */
    @PostMapping("/locking")
    @Idempotent(transaction = true)
    public ResponseEntity<Void> runWithLock(Claim claim) {
        return run(claim);
    }

    @PostMapping("/filter")
    public ResponseEntity<Void> runBehindFilter(HttpServletRequest request) {
        return run(Claim.of(request));
    }

    @PostMapping("/unused")
    @Idempotent(transaction = true)
    public ResponseEntity<Void> ignoreTransaction() {
        return ResponseEntity.status(201).build();
    }

    @PostMapping("/filter/unused")
    public ResponseEntity<Void> ignoreTransactionBehindFilter() {
        return ignoreTransaction();
    }

    private static Client newClient(WebApplicationContext context, DataSource claims, int leaseSeconds) {
        IdempotencyGuard guard = IdempotencyGuard.scoped(claims, HttpServletRequest::getRemoteUser);
        guard.transaction = context.getBean(DataSource.class);
        guard.lease = Duration.ofSeconds(leaseSeconds);
        guard.claimTimeout = Duration.ofSeconds(30);
        Filter withoutInit = guard::doFilter;
        return new Client(MockMvcBuilders.webAppContextSetup(context).addFilter(withoutInit, "/scripted/filter/*")
            .defaultRequest(MockMvcRequestBuilders.post("/").header("Lease", leaseSeconds)).build(), null);
    }

    private static Sql openMapper(DataSource pool) throws Exception {
        SqlSessionFactoryBean factory = new SqlSessionFactoryBean();
        factory.setDataSource(pool);
        SqlSessionTemplate session = new SqlSessionTemplate(factory.getObject());
        session.getConfiguration().addMapper(Mapper.class);
        Mapper mapper = session.getMapper(Mapper.class);
        return new Sql(mapper::run, mapper::read);
    }

    private static Sql openEntities(EntityManagerFactory factory) {
        EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
        return new Sql(statement -> entities.createNativeQuery(statement).executeUpdate(), query -> entities.createNativeQuery(query).getSingleResult());
    }
}
