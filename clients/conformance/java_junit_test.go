//go:build slow && unix

package conformance_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

const corsClass = `package adoption;
class Cors implements org.springframework.web.servlet.config.annotation.WebMvcConfigurer {
    public void addCorsMappings(org.springframework.web.servlet.config.annotation.CorsRegistry registry) { RECIPE }
}`

// TestSpringAdoption runs the JUnit tests in frameworks/spring/junit. It first puts the code blocks of
// clients/java/docs/spring.md on their class path.
func TestSpringAdoption(t *testing.T) {
	t.Parallel()
	stacks, classes := []string{"boot4", "boot3"}, ""
	if testing.Short() {
		stacks, classes = stacks[:1], "Connections|Tenants|Rollback|FreshKeys|Options|OpenApi|Slice|Json|Jobs|Wait|Aspects"
	}
	for _, stack := range stacks {
		t.Run(stack, func(t *testing.T) {
			const page, tests = "clients/java/docs/spring.md", "clients/conformance/frameworks/spring/junit"
			root, p := findRoot(t), &project{t: t, dir: t.TempDir()}
			p.write("META-INF/payonce/guard.sql", readFile(t, "../guard.sql"))
			p.write("V2__Install_payonce.java", p.readBlock(page, "BaseJavaMigration"))
			p.write("changelog.yaml", p.readBlock(page, "databaseChangeLog"))
			p.write("install.properties", p.readBlock(page, "initialize-schema"))
			p.write("Cors.java", strings.Replace(corsClass, "RECIPE", p.readBlock(page, "addMapping(\"/**\")"), 1))
			_, err := clientapps.Run(t.Context(), root, "sh", "-c", `git show f9bf0018:clients/guard.sql >"$0/released.sql"`, p.dir)
			require.NoError(t, err)
			command, err := clientapps.BuildSpringApp(t.Context(), root, p.dir, stack+"-junit", "adoption.Main", tests,
				tests+"/*.java", tests+"/"+stack+"/*.java", filepath.Join(p.dir, "*.java"))
			require.NoError(t, err)
			// The tests need their own PostgreSQL server, because one of them renames the role payonce_app.
			env := []string{"env", "DATABASE_URL=" + startServer(t).Empty(t).URL, "VECTORS=" + root + "/clients/testdata/fingerprints.json"}
			output, err := clientapps.Run(t.Context(), p.dir, slices.Concat(env, command, []string{classes})...)
			require.NoError(t, err)
			t.Log(output)

			output, err = clientapps.Run(t.Context(), p.dir, slices.Concat(env, replaceWithWorker(command))...)
			require.NoError(t, err)
			require.Contains(t, output, "plain: false true; scheduled: false true; rows: 2")
		})
	}
}

// replaceWithWorker changes a Java command to run the class Worker. It also removes the libraries for HTTP, JPA,
// aspects and tests from the class path.
func replaceWithWorker(command []string) []string {
	optional := regexp.MustCompile(`(tomcat|servlet|web|springdoc|jpa|hibernate|spring-data|aspect|test|mybatis)[^/]*\.jar$`)
	path := slices.DeleteFunc(strings.Split(command[len(command)-2], ":"), optional.MatchString)
	return append(slices.Clone(command[:len(command)-2]), strings.Join(path, ":"), "adoption.Worker")
}
