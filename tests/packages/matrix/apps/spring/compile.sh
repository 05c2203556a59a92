#!/bin/sh
# Usage: compile.sh PACKAGES OUT MAIN_CLASS. Compiles the package with the sources in OUT, and writes OUT/run.
set -eu
packages=$1 out=$2
cache=$(clients/java/install-needs.sh path)
hikari7=$(tr : '\n' <"$cache/boot4-jpa.classpath" | grep /HikariCP-)
javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -parameters -nowarn -d "$out/classes" \
    -cp "$hikari7:$(cat "$cache/library.classpath")" \
    "$packages"/java/*/src/main/java/io/github/payonce/*/*.java "$out"/*.java
cp -R "$packages/java/spring-boot-starter/src/main/resources/." "$(dirname "$0")/application.properties" "$out/classes"
libraries=$(tr : '\n' <"$cache/boot3-mybatis.classpath" | grep -Ev '(mybatis|security)[^/]*$' | paste -s -d :)
cat >"$out/run" <<END
#!/bin/sh
exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote \\
    -Xmx256m -Djava.io.tmpdir="$out" -cp "$out/classes:\${NEW_POOL:+$hikari7:}$libraries" $3
END
chmod +x "$out/run"
