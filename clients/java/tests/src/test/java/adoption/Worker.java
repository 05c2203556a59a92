package adoption;

import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.spring.GuardTemplate;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;

/** Runs a job twice in plain Java and twice in a scheduled method, on a class path without the servlet API and Spring MVC. */
public final class Worker {
    private static final String INSERT = "INSERT INTO orders (item) VALUES (current_setting('transaction_isolation'))";
    private static final RunOptions IN_TRANSACTION = RunOptions.defaults().transaction(true);
    private static final CompletableFuture<String> SCHEDULED = new CompletableFuture<>();

    private Worker() {
    }

    public static void main(String[] arguments) throws Exception {
        Assert.state(Stream.of("jakarta.servlet.Filter", "org.springframework.web.context.request.RequestContextHolder")
            .noneMatch(type -> ClassUtils.isPresent(type, null)), "the class path has a web library");
        Database database = new Database(arguments[0]);
        Jobs jobs = new Jobs(database.source());
        String plain = runPlain(jobs) + " " + runPlain(jobs);
        String[] settings = database.listProperties("--spring.datasource");
        ConfigurableApplicationContext context = SpringApplication.run(new Class<?>[] {Schedule.class, Ledger.class}, settings);
        try (context) {
            System.out.println("plain: " + plain + "; scheduled: " + SCHEDULED.get(2, TimeUnit.MINUTES) + "; rows: " + database.count("orders"));
        }
        Assert.state(database.count("orders WHERE item = 'serializable'") == 1, "the service did not get its isolation level");
    }

    private static boolean runPlain(Jobs jobs) throws SQLException {
        return jobs.run("plain", "1", null, Integer.class, IN_TRANSACTION, claim -> {
            try (Statement insert = claim.tx().createStatement()) {
                return insert.executeUpdate(INSERT);
            }
        }).replayed();
    }

    @EnableAutoConfiguration
    @EnableScheduling
    record Schedule(GuardTemplate guard, Ledger ledger) {
        @Scheduled(fixedDelay = 1, timeUnit = TimeUnit.DAYS)
        void payTwice() {
            SCHEDULED.completeAsync(() -> pay() + " " + pay(), Runnable::run);
        }

        private boolean pay() {
            return guard.run("scheduled", "1", null, Integer.class, IN_TRANSACTION, claim -> ledger.add()).replayed();
        }
    }

    static class Ledger {
        private final JdbcTemplate jdbc;

        Ledger(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        @Transactional(isolation = Isolation.SERIALIZABLE)
        public int add() {
            return jdbc.update(INSERT);
        }
    }
}
