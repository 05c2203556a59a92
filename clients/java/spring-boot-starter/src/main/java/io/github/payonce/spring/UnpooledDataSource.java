package io.github.payonce.spring;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.DriverDataSource;
import com.zaxxer.hikari.util.PropertyElf;
import io.github.payonce.guard.HikariPools;
import io.github.payonce.guard.Hosts;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Properties;
import javax.sql.DataSource;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.jdbc.DataSourceUnwrapper;
import org.springframework.jdbc.datasource.AbstractDataSource;
import org.springframework.jdbc.datasource.lookup.JndiDataSourceLookup;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;

/** Opens each connection with the settings that the application's HikariCP pool has at that moment, such as a rotated password. */
final class UnpooledDataSource extends AbstractDataSource {
    private final DataSource application;

    UnpooledDataSource(DataSource application) {
        this.application = application;
    }

    HikariDataSource findPool() {
        HikariDataSource pool = DataSourceUnwrapper.unwrap(application, HikariDataSource.class);
        Assert.state(pool != null, "the DataSource is not HikariCP: set payonce.url, payonce.username and payonce.password");
        return pool;
    }

    @Override
    public Connection getConnection() throws SQLException {
        String[] account = HikariPools.readAccount(findPool());
        return getConnection(account[0], account[1]);
    }

    @Override
    public Connection getConnection(String username, String password) throws SQLException {
        HikariDataSource pool = findPool();
        return Hosts.connect(String.valueOf(pool.getJdbcUrl()), pool.getDataSourceProperties(), settings -> {
            DataSource source = findSource(pool, settings, username, password);
            return username == null ? source.getConnection() : source.getConnection(username, password);
        });
    }

    @Override
    public void setLoginTimeout(int seconds) {
        // Do nothing, because the application's pool has already set the login timeout. Changing it could also affect the whole process: a pool that
        // is configured with a JDBC URL uses the global timeout of DriverManager.
    }

    private static DataSource findSource(HikariDataSource pool, Properties settings, String username, String password) {
        if (pool.getDataSource() != null) {
            return pool.getDataSource();
        }
        if (pool.getDataSourceClassName() != null) {
            DataSource source = BeanUtils.instantiateClass(ClassUtils.resolveClassName(pool.getDataSourceClassName(), null), DataSource.class);
            PropertyElf.setTargetFromProperties(source, settings);
            return source;
        }
        return pool.getJdbcUrl() == null ? new JndiDataSourceLookup().getDataSource(pool.getDataSourceJNDI())
            : new DriverDataSource(pool.getJdbcUrl(), pool.getDriverClassName(), settings, username, password);
    }
}
