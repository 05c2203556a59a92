package io.github.payonce.spring;

import io.github.payonce.guard.GuardTesting;
import io.github.payonce.guard.Job;
import io.github.payonce.guard.Jobs;
import io.github.payonce.guard.Json;
import io.github.payonce.guard.RunOptions;
import io.github.payonce.guard.RunResult;
import java.sql.Connection;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Runs jobs with the application's transaction manager and JSON mapper. */
final class SpringJobs extends Jobs {
    private final GuardTemplate template;
    /** One setup for jobs with a transaction (true), and one for jobs without (false). */
    private final Map<Boolean, WorkSetup> setups = new ConcurrentHashMap<>();

    SpringJobs(GuardTemplate template) {
        super(null);
        this.template = template;
        json = template.context().getBeanProvider(Json.class).getIfAvailable(() -> findMapper(template.context()));
    }

    @Override
    public <T, E extends Exception> RunResult<T> run(Object scope, String key, Object arguments, Class<T> type, RunOptions options, Job<T, E> job)
            throws E {
        if (options == null || job == null || !options.hasTransaction() || template.dataSource() == null) {
            return super.run(scope, key, arguments, type, options, job);
        }
        Connection outer = TransactionSynchronizationManager.getResource(template.dataSource()) instanceof ConnectionHolder holder
            && holder.getConnectionHandle() != null && TransactionSynchronizationManager.isActualTransactionActive() ? holder.getConnection() : null;
        return super.run(scope, key, arguments, type, options, claim -> SpringTransaction.findCurrent().runJob(job, outer));
    }

    @Override
    protected Setup prepare(RunOptions options) {
        WorkSetup setup = setups.computeIfAbsent(options.hasTransaction(),
            transaction -> new WorkSetup(template, "GuardTemplate.run", transaction, Isolation.DEFAULT));
        if (!options.hasTransaction() && TransactionSynchronizationManager.isActualTransactionActive()
                && (SpringTransaction.findCurrent() != null || !NestedTestTransaction.isInTest(template.dataSource()))) {
            throw new IllegalTransactionStateException("run was called inside a transaction, whose rollback would lose the job's rows but not its result; "
                + "call it outside, as with @Transactional(propagation = NOT_SUPPORTED), "
                + "or give the job the option transaction, and recovers if it calls a provider");
        }
        DataSource pool = GuardTesting.isStandInActive() ? null : setup.findPool();
        return new Setup(setup.newGuard(pool), setup.newTransaction(pool), setup.needsDurableClaim(true), template.waiters().allowJob(options.waitTime()));
    }

    /** Returns the application's Jackson 3 or Jackson 2 mapper, or null if there is no unique bean of either type. */
    private static Json findMapper(ApplicationContext context) {
        ClassLoader loader = context.getClassLoader();
        return Stream.of("tools.jackson.databind.json.JsonMapper", "com.fasterxml.jackson.databind.ObjectMapper")
            .filter(type -> ClassUtils.isPresent(type, loader))
            .map(type -> context.getBeanProvider(ClassUtils.resolveClassName(type, loader)).getIfUnique())
            .filter(Objects::nonNull).findFirst().map(Json::ofJackson).orElse(null);
    }
}
