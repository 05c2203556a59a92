package clientapps

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FindMavenCache returns the folder that clients/java/install-needs.sh fills.
func FindMavenCache(ctx context.Context, root string) (string, error) {
	return Run(ctx, root, "clients/java/install-needs.sh", "path")
}

// buildJava builds a Java app. The runtime "java" is the servlet app that uses the single-file IdempotencyGuard.java.
// The Spring Boot apps are "java/boot4-jpa", "java/boot3-mybatis", "java/boot3.4-jdbc", "java/twin" and "java/late".
func buildJava(ctx context.Context, root, dir, runtime string) ([]string, error) {
	_, stack, isSpring := strings.Cut(runtime, "/")
	const suite = "tests/packages/conformance"
	if !isSpring {
		path, err := compileJava(ctx, root, dir, "servlet", "clients/java/IdempotencyGuard.java", suite+"/apps/App.java")
		return formatJavaCommand(dir, path, "App"), err
	}
	app := suite + "/frameworks/spring/"
	if class, ok := map[string]string{"twin": "twin.TwinApplication", "late": "late.LateApplication"}[stack]; ok {
		return BuildSpringApp(ctx, root, dir, "boot4-junit", class,
			"clients/java/tests/src/test/resources", app+stack+"/*.java")
	}
	_, layer, _ := strings.Cut(stack, "-")
	return BuildSpringApp(ctx, root, dir, stack, "shop.ShopApplication", app+"resources",
		app+"shop/*.java", app+layer+"/*.java")
}

// BuildSpringApp compiles payonce's Spring Boot starter and the given sources, and returns the command that runs the
// given class. The stack argument selects the libraries: it names one of the class paths that install-needs.sh writes.
// The resources argument is a folder of the repository to add to the class path.
func BuildSpringApp(ctx context.Context, root, dir, stack, class, resources string, sources ...string) ([]string, error) {
	// As in the published jars, the library is compiled against the oldest Spring Boot, whichever version it runs on.
	if _, err := compileJava(ctx, root, dir, "library", "clients/java/*/src/main/java/io/github/payonce/*/*.java"); err != nil {
		return nil, err
	}
	path, err := compileJava(ctx, root, dir, stack, sources...)
	path += ":" + root + "/clients/java/spring-boot-starter/src/main/resources:" + root + "/" + resources
	return formatJavaCommand(dir, path, class), err
}

func formatJavaCommand(dir, path, class string) []string {
	return []string{
		"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // for a faster start
		"-Djava.io.tmpdir=" + dir, "-cp", path, class,
	}
}

// compileJava compiles the files that match the patterns into dir, and returns the class path that runs them.
func compileJava(ctx context.Context, root, dir, libraries string, patterns ...string) (string, error) {
	cache, err := FindMavenCache(ctx, root)
	if err != nil {
		return "", err
	}
	jars, err := os.ReadFile(filepath.Join(cache, libraries+".classpath")) //nolint:gosec // the tests' own cache
	if err != nil {
		return "", fmt.Errorf("run scripts/install-test-needs.sh first: %w", err)
	}
	path := dir + ":" + strings.TrimSpace(string(jars))
	command := []string{
		"javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-parameters",
		"-Xlint:all,-classfile,-path,-serial", "-Werror", "-cp", path, "-d", dir,
	}
	for _, pattern := range patterns {
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(root, pattern)
		}
		files, _ := filepath.Glob(pattern) // the patterns are valid
		command = slices.Concat(command, files)
	}
	_, err = Run(ctx, root, command...)
	return path, err
}
