package adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import io.github.payonce.spring.GuardTemplate;
import io.github.payonce.spring.WithFreshKeys;
import io.github.payonce.spring.WithStandInClaim;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.test.context.transaction.AfterTransaction;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests GuardTemplate.run with Spring's transactions and the application's JSON mapper. */
@WithFreshKeys
class SpringJobsTest extends OnPostgres {
    private static final RunOptions IN_TRANSACTION = RunOptions.defaults().transaction(true);

    @Autowired
    private GuardTemplate guard;
    @Autowired
    private Orders orders;
    @Autowired
    private TransactionTemplate transactions;

    record Receipt(String transferId) { }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void commitsOnItsOwnWithTheApplicationsMapper(boolean hasJpa) {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource"))
            .withPropertyValues("spring.jackson.property-naming-strategy=SNAKE_CASE", hasJpa ? "spring.autoconfigure.exclude=" : "unused=").run(context -> {
                GuardTemplate own = context.getBean(GuardTemplate.class);
                context.getBean(TransactionTemplate.class).executeWithoutResult(listener -> {
                    checkJob(own, context.getBean(Orders.class), "job", true);
                    assertThatThrownBy(() -> own.run("s", "without", null, Void.class, claim -> null)).hasMessageContaining("inside a transaction");
                    listener.setRollbackOnly();
                });
                assertThat(List.of(database.count("orders"), database.count("guard.idempotency_keys"))).containsOnly(1);
                assertThat(database.count("guard.idempotency_keys WHERE response_body = '{\"transfer_id\":\"job\"}'")).isOne();
            });
    }

    @Test
    void endsAJobThatWaitsForItsCaller() {
        Database database = Database.createWithGuard();
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource")).run(context ->
            context.getBean(TransactionTemplate.class).executeWithoutResult(listener -> {
                context.getBean(JdbcTemplate.class).execute("LOCK orders");
                assertThatThrownBy(() -> context.getBean(GuardTemplate.class).run("s", "k", null, Void.class, IN_TRANSACTION, claim -> {
                    context.getBean(Orders.class).add("tea");
                    return null;
                })).hasMessageContaining("canceling statement");
                assertThat(database.count("guard.idempotency_keys")).isZero();
            }));
    }

    @Test
    void runsAfterACommitOutsideThatTransaction() {
        TransactionTemplate outside = new TransactionTemplate(transactions.getTransactionManager());
        outside.setPropagationBehavior(TransactionTemplate.PROPAGATION_NOT_SUPPORTED);
        transactions.executeWithoutResult(service -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCompletion(int status) {
                outside.execute(listener -> guard.run("s", "after", null, Void.class, claim -> null));
            }
        }));
        assertThat(DATABASE.count("guard.idempotency_keys WHERE key = 'after' AND response_status = 200")).isOne();
    }

    @Test
    void keepsTheCallersEntitiesAfterAReplay() {
        Database database = Database.createWithGuard();
        database.jdbc().execute("INSERT INTO orders VALUES (1, 'unpaid')");
        Application.prepare(OrdersInTable.class, database.listProperties("spring.datasource")).withPropertyValues("spring.autoconfigure.exclude=")
            .run(context -> {
                EntityManagerFactory factory = context.getBean(EntityManagerFactory.class);
                try (EntityManager inView = factory.createEntityManager()) {
                    TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(inView));
                    WaitTest.Invoice invoice = inView.find(WaitTest.Invoice.class, 1);
                    for (boolean replayed : List.of(false, true)) {
                        assertThat(context.getBean(GuardTemplate.class).run("s", "k", null, Void.class, IN_TRANSACTION, claim -> null).replayed())
                            .isEqualTo(replayed);
                        assertThat(inView.contains(invoice)).isTrue();
                    }
                } finally {
                    TransactionSynchronizationManager.unbindResource(factory);
                }
            });
    }

    @Test
    @Transactional
    void rollsBackWithTheTest() {
        checkJob(guard, orders, "rolled-back job", true);
        assertThat(countOrders("rolled-back job")).isOne();
        assertThatThrownBy(() -> guard.run("s", "outer", null, Object.class, IN_TRANSACTION, outer -> guard.run("s", "inner", null, Void.class, claim -> null)))
            .hasMessageContaining("inside a transaction");
    }

    @AfterTransaction
    void leavesNothing() {
        assertThat(DATABASE.count("orders WHERE item = 'rolled-back job'") + DATABASE.count("guard.idempotency_keys")).isZero();
    }

    @Test
    @WithStandInClaim
    void commitsOnlyASuccessUnderTheStandIn() {
        checkJob(guard, orders, "stand-in job", false);
        assertThat(List.of(countOrders("stand-in job"), DATABASE.count("guard.idempotency_keys"))).containsExactly(2, 0);
    }

    /** Delivers a job three times. The first attempt fails after its write. */
    private static void checkJob(GuardTemplate template, Orders table, String key, boolean replays) {
        assertThatThrownBy(() -> template.run("s", key, null, Receipt.class, IN_TRANSACTION, claim -> {
            table.add(key);
            throw new IOException();
        })).isInstanceOf(IOException.class);
        for (boolean replayed : List.of(false, replays)) {
            assertThat(template.run("s", key, null, Receipt.class, IN_TRANSACTION, claim -> {
                table.add(key);
                return new Receipt(key);
            })).isEqualTo(new RunResult<>(new Receipt(key), replayed));
        }
    }
}
