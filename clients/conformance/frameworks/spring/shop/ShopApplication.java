package shop;

import java.net.URI;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** The tutorial app for Spring Boot. It is compiled with one of the folders jpa, mybatis and jdbc. */
@SpringBootApplication
public class ShopApplication {
    public static void main(String[] arguments) {
        configureDatabase();
        SpringApplication.run(ShopApplication.class, arguments);
    }

    public static void configureDatabase() {
        URI database = URI.create(System.getenv("DATABASE_URL"));
        String[] account = database.getUserInfo().split(":");
        System.setProperty("spring.datasource.url", "jdbc:postgresql://" + database.getHost() + ":" + database.getPort() + database.getPath()
            + (System.getenv("POOLED") == null ? "" : "?prepareThreshold=0"));
        System.setProperty("spring.datasource.username", account[0]);
        System.setProperty("spring.datasource.password", account[1]);
    }
}
