<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.payonce</groupId>
    <artifactId>payonce-parent</artifactId>
    <version>0.13.0</version>
  </parent>
  <artifactId>payonce-guard</artifactId>
  <description>Runs a servlet once per idempotency key, with the keys in PostgreSQL.</description>
  <dependencies>
    <dependency>
      <groupId>jakarta.servlet</groupId>
      <artifactId>jakarta.servlet-api</artifactId>
      <!-- The oldest supported one, which Spring Boot 3 has. -->
      <version>6.0.0</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
  <build>
    <!-- Only this jar has the script, because Liquibase refuses a file that it finds twice. -->
    <resources>
      <resource>
        <directory>../../..</directory>
        <targetPath>META-INF</targetPath>
        <includes>
          <include>LICENSE</include>
        </includes>
      </resource>
      <resource>
        <directory>../..</directory>
        <targetPath>META-INF/payonce</targetPath>
        <includes>
          <include>guard.sql</include>
        </includes>
      </resource>
    </resources>
  </build>
</project>
