package clientapps

import (
	"context"
	"path/filepath"
	"strings"
)

func buildJava(ctx context.Context, root, dir, _ string) ([]string, error) {
	jars, _ := filepath.Glob("/usr/share/java/tomcat10-*[a-z].jar") // the pattern is valid
	path := strings.Join(append(jars, "/usr/share/java/postgresql.jar", dir), ":")
	_, err := Run(ctx, root, "javac", "-J-XX:TieredStopAtLevel=1", "-Xlint:all,-classfile,-path,-processing,-serial", "-Werror",
		"-cp", path, "-d", dir, "examples/middleware/servlet/IdempotencyGuard.java", root+"/clients/conformance/apps/App.java")
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + dir, "-cp", path, "App"}, err
}
