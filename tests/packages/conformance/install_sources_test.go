//go:build slow && nightly && unix

package conformance_test

import (
	"fmt"
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

// These tests run each README's app with the package from a source that the README's own test does not use.

// clone puts a clone of the repository into the folder ../payonce.
func (p *project) clone() {
	p.publish()
	p.run("git clone -q --depth 1 https://github.com/payonce/payonce ../payonce")
}

// readSpan returns the first code span of a Markdown page that starts with the given text.
func (p *project) readSpan(page, start string) string {
	span := regexp.MustCompile("`(" + regexp.QuoteMeta(start) + ".*?)`").
		FindStringSubmatch(readFile(p.t, "../../../"+page))
	require.NotNil(p.t, span, "%s: %s", page, start)
	return span[1]
}

func TestPythonFromAClone(t *testing.T) {
	t.Parallel()
	p := newPythonProject(t)
	p.clone()
	p.run(p.readSpan(pythonReadme, "pip install 'payonce[psycopg] @ git"))
	p.run("rm -rf ../payonce; test -d venv/lib/*/site-packages/payonce")
	p.run(regexp.MustCompile(`(?m)^pip .*`).ReplaceAllString(p.readBlock(pythonReadme, " install\n"), ""))
	p.write("main.py", p.readBlock(pythonReadme, " added\n"))
	p.checkReadmeApp(pythonReadme, "exec python -m uvicorn main:app")
	require.Equal(t, "2", p.countOrders())
}

func TestGoFromACloneAndAModuleArchive(t *testing.T) {
	t.Parallel()
	const page = "clients/go/README.md"
	p := newProject(t)
	p.clone()
	p.write("main.go", p.readBlock(page, " added\n"))
	p.run("export GOVCS='*:off'; go mod init shop; CLONE=../payonce\n" + p.readBlock(page, " install\n"))
	p.run(p.readSpan(page, "go mod tidy") + "; go build")
	p.checkReadmeApp(page, "exec ./shop")

	// The version names the content, because Go's cache never fetches a version twice.
	p.run(`module=github.com/payonce/payonce/clients/go; folder=$PWD/proxy/$module/@v
		version=v0.0.0-tree$(git -C ../payonce rev-parse HEAD:clients/go)
		mkdir -p "$folder"; cp ../payonce/clients/go/go.mod "$folder/$version.mod"
		echo "{\"Version\": \"$version\"}" >"$folder/$version.info"
		git -C ../payonce archive --prefix "$module@$version/" -o "$folder/$version.zip" HEAD:clients/go
		rm -rf ../payonce shop; go mod edit -dropreplace "$module" -require "$module@$version"
		GONOPROXY=none GOPROXY=file://$PWD/proxy go mod download "$module"; go build`)
	p.checkReadmeApp(page, "exec ./shop")
	require.Equal(t, "4", p.run(`psql -XAtc 'SELECT count(*) FROM charges' "$DATABASE_URL"`))
}

func TestJavaFromACloneAndReleaseJars(t *testing.T) {
	t.Parallel()
	const page = "clients/java/README.md"
	p := newProject(t)
	cache, err := clientapps.FindMavenCache(t.Context(), findRoot(t))
	require.NoError(t, err)
	p.write("home/.m2/settings.xml", "<settings><mirrors><mirror><id>cache</id><mirrorOf>*</mirrorOf><url>file://"+
		cache+"/repository</url></mirror></mirrors></settings>")
	p.env = append(p.env, "MAVEN_OPTS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Duser.home="+p.dir+"/home")
	p.publish()
	p.run(p.readSpan(page, "git clone") + " -q --depth 1\n" + p.readBlock(page, " install\n"))
	p.run(p.readBlock(page, "CREATE TABLE charges"))
	p.write("src/main/java/shop/Shop.java", p.readBlock(page, " added\n"))
	boot := p.run(`grep -o 'spring-boot/[^/]*' "` + cache + `/boot4-jpa.classpath" | cut -d / -f 2`)
	p.write("pom.xml", fmt.Sprintf(springProject, boot, p.readBlock(page, "<dependency>")))
	// The app is compiled against the installed jars, and runs with those of the release.
	p.run(`mvn --quiet -Dmdep.outputFile=classpath org.apache.maven.plugins:maven-compiler-plugin:3.16.0:compile \
			org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath
		payonce/scripts/dist.sh java; mv payonce/dist .; rm -rf payonce home/.m2/repository/io/github/payonce`)
	database, err := url.Parse(p.db.URL)
	require.NoError(t, err)
	password, _ := database.User.Password()
	p.env = append(p.env, "SPRING_DATASOURCE_URL=jdbc:postgresql://"+database.Host+database.Path,
		"SPRING_DATASOURCE_USERNAME="+database.User.Username(), "SPRING_DATASOURCE_PASSWORD="+password)
	s := p.serve(`export SERVER_ADDRESS=127.0.0.1 SERVER_PORT=$PORT SPRING_LIQUIBASE_ENABLED=false
		exec java -XX:TieredStopAtLevel=1 -Djava.io.tmpdir=. -cp "target/classes:dist/*:$(cat classpath)" shop.Shop`)
	r := newRequest("/charges").with("X-Tenant", "acme").with("X-User", "alice").withBody(`{"amount": 5}`)
	s.expect(t, r, "201", "201 replay")
	require.Equal(t, "1", p.run(`psql -XAtc 'SELECT count(*) FROM public.charges' "$DATABASE_URL"`))
}
