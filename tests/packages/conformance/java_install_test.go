//go:build slow && nightly && unix

package conformance_test

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/version"
)

// springProject is a user's pom.xml. It has the PostgreSQL driver only at run time, and a newer Spring Boot than the
// one that payonce's jars are compiled against.
const springProject = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>shop</groupId><artifactId>shop</artifactId><version>1</version>
  <properties><maven.compiler.release>25</maven.compiler.release><maven.compiler.parameters>true</maven.compiler.parameters></properties>
  <dependencyManagement><dependencies><dependency>
    <groupId>org.springframework.boot</groupId><artifactId>spring-boot-dependencies</artifactId><version>%s</version><type>pom</type><scope>import</scope>
  </dependency></dependencies></dependencyManagement>
  <dependencies>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-web</artifactId></dependency>
    <dependency><groupId>org.postgresql</groupId><artifactId>postgresql</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-liquibase</artifactId></dependency>
    %s
  </dependencies>
</project>`

// timingOutProvider simulates a provider whose response is lost. It records each charge outside the request's
// transaction, and then throws a timeout.
const timingOutProvider = `package shop;
import java.util.Optional;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
@org.springframework.stereotype.Component
class Bank implements Billing.Provider {
    static JdbcTemplate ledger;
    Bank(javax.sql.DataSource pool) { ledger = new JdbcTemplate(new DelegatingDataSource(pool)); }
    static String timeOut(String key) {
        ledger.update("INSERT INTO bank VALUES (?)", key);
        throw new java.io.UncheckedIOException(new java.net.SocketTimeoutException());
    }
    public String charge(String key, int amount) { return timeOut(key); }
    public Optional<String> findCharge(String key) { return ledger.queryForList("SELECT id FROM bank WHERE id = ?", String.class, key).stream().findAny(); }
}`

// invoiceQueue simulates a queue. Each POST to /invoices delivers the same message to the job in docs/jobs.md.
const invoiceQueue = `package shop;
@org.springframework.web.bind.annotation.RestController
record Queue(Billing billing) {
    @org.springframework.web.bind.annotation.PostMapping("/invoices")
    public String deliver() { return billing.collect(new Billing.Invoice("i1", 5)); }
}`

func TestJavaReadme(t *testing.T) {
	t.Parallel()
	const page, spring = "clients/java/README.md", "clients/java/docs/spring.md"
	const setup = "clients/java/docs/setup.md"
	p := newProject(t)
	cache, err := clientapps.FindMavenCache(t.Context(), findRoot(t))
	require.NoError(t, err)
	// Maven starts with an empty repository, and can reach only what install-needs.sh has fetched.
	p.write("home/.m2/settings.xml", "<settings><mirrors><mirror><id>cache</id><mirrorOf>*</mirrorOf><url>file://"+cache+"/repository</url></mirror></mirrors></settings>")
	p.env = append(p.env, "MAVEN_OPTS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Duser.home="+p.dir+"/home")
	p.run(`mkdir payonce; tar -C "$ROOT" --exclude target -cf - LICENSE clients/guard.sql clients/java | tar -C payonce -xf -`)
	p.run(p.readBlock(page, " install\n"))
	for _, name := range []string{"payonce-guard", "payonce-spring-boot-starter"} {
		checkJar(t, fmt.Sprintf("%s/home/.m2/repository/io/github/payonce/%s/%s/%[2]s-%[3]s.jar", p.dir, name, version.Next()))
	}

	source := p.readBlock(page, " added\n")
	require.LessOrEqual(t, strings.Count(source, " added\n"), 5)
	const pasted = `if (body.get("amount") == 13) Bank.timeOut("pasted"); return Map.of(`
	p.write("src/main/java/shop/Shop.java", strings.Replace(source, "return Map.of(", pasted, 1))
	p.write("src/main/java/shop/Bank.java", timingOutProvider)
	p.write("src/main/java/shop/Orders.java", p.readBlock(page, "class Orders"))
	p.write("src/main/java/shop/Guests.java", p.readBlock(spring, "class Guests"))
	p.write("src/main/java/shop/Billing.java", p.readBlock("clients/java/docs/jobs.md", "record Billing"))
	p.write("src/main/java/shop/Queue.java", invoiceQueue)
	p.write("target/classes/db/changelog/db.changelog-master.yaml", p.readBlock(setup, "databaseChangeLog"))
	boot := p.run(`grep -o 'spring-boot/[^/]*' "` + cache + `/boot4-jpa.classpath" | cut -d / -f 2`)
	p.write("pom.xml", fmt.Sprintf(springProject, boot, p.readBlock(page, "<dependency>")))
	p.run(p.readBlock(page, "CREATE TABLE charges"))
	p.run(`psql -c 'CREATE TABLE public.bank (id text)' -c 'CREATE TABLE public.baskets (token text, email text)' \
			-c 'SET client_min_messages = warning; DROP SCHEMA guard CASCADE' "$DATABASE_URL"
		mvn --quiet -Dmdep.outputFile=classpath org.apache.maven.plugins:maven-compiler-plugin:3.16.0:compile \
			org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath`)
	database, err := url.Parse(p.db.URL)
	require.NoError(t, err)
	password, _ := database.User.Password()
	start := p.shell(`export SERVER_PORT=$PORT; exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djava.io.tmpdir=. -cp "target/classes:$(cat classpath)" shop.Shop`)
	app, err := clientapps.Start(t.Context(), start, // The Liquibase recipe installs the SQL again, from the jar.
		createLog(t), "SERVER_ADDRESS=127.0.0.1", "LIQUIBASE_ANALYTICS_ENABLED=false", "SPRING_DATASOURCE_URL=jdbc:postgresql://"+database.Host+database.Path,
		"SPRING_DATASOURCE_USERNAME="+database.User.Username(), "SPRING_DATASOURCE_PASSWORD="+password)
	require.NoError(t, err)
	defer app.Kill()

	s, r := &target{App: app}, newRequest("/charges").with("X-Tenant", "acme").with("X-User", "alice").with("Idempotency-Key", "1").withBody(`{"amount": 5}`)
	first := s.expect(t, r, "201")
	require.Contains(t, p.run(strings.Replace(p.readBlock(page, "curl"), "http://127.0.0.1:8080", "--retry 9 http://"+app.Address, 1)), first.body)
	s.expect(t, r.with("X-User", "bob"), "201")
	s.expect(t, r.with("X-Tenant", "globex"), "201")
	require.Equal(t, "3", p.run(`psql -XAtc 'SELECT count(*) FROM public.charges' "$DATABASE_URL"`))
	s.expect(t, r.withPath("/orders").with("Idempotency-Key").withBody(`{"requestNo": "2"}`), "200", "200 replay")
	require.Equal(t, "1", p.run(`psql -XAtc 'SELECT count(*) FROM public.orders' "$DATABASE_URL"`))

	// The provider's response is lost in the README's first example, which must still charge only once.
	s.expect(t, r.with("Idempotency-Key", "4").withBody(`{"amount": 13}`), "500", "409 outcome_unknown", "409 outcome_unknown")
	require.Equal(t, "pasted", p.run(`psql -XAtc 'SELECT id FROM public.bank ORDER BY id' "$DATABASE_URL"`))

	charge := s.expect(t, newRequest("/invoices"), "500", "200", "200").body
	require.Equal(t, "1", p.run(`psql -XAtc "SELECT count(*) FROM public.bank WHERE id = '`+charge+`'" "$DATABASE_URL"`))

	signup := newRequest("/signups").with("Cookie", "basket=b1").withBody(`{"email": "a@example.com", "password": "first"}`)
	s.expect(t, signup, "409")
	p.run(`psql -c "INSERT INTO public.baskets VALUES ('b1'), ('b2')" "$DATABASE_URL"`)
	s.expect(t, signup, "201")
	s.expect(t, signup.withBody(`{"email": "a@example.com", "password": "second"}`), "201 replay")
	s.expect(t, signup.with("Cookie", "basket=b2"), "201")
}

func checkJar(t *testing.T, path string) {
	jar, err := zip.OpenReader(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, jar.Close()) }()
	files := map[string]string{"META-INF/LICENSE": "../../../LICENSE"}
	if strings.Contains(path, "/payonce-guard/") {
		files["META-INF/payonce/guard.sql"] = "../../../clients/guard.sql"
	}
	for name, original := range files {
		content, err := fs.ReadFile(jar, name)
		require.NoError(t, err)
		require.True(t, readFile(t, original) == string(content), "%s in %s", name, path)
	}
}
