package clients_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/generated"
)

const javaCore = "java/guard/src/main/java/io/github/payonce/guard/"

func TestGeneratedJavaFiles(t *testing.T) {
	t.Parallel()
	generated.File(t, "clients/"+javaCore+"Contract.java", formatJavaContract(t))
	generated.File(t, "clients/java/IdempotencyGuard.java", joinJavaSources(t))
}

// formatJavaContract returns a Java class with the values of contract.json as constants. The Java package cannot read
// that file itself, because the JDK has no JSON parser.
func formatJavaContract(t *testing.T) string {
	var contract struct {
		Schema     string            `json:"schema_pattern"`
		Parameters string            `json:"key_parameters_pattern"`
		RunTarget  string            `json:"run_target"`
		Transient  string            `json:"transient_sqlstates"`
		Warnings   []string          `json:"standby_warnings"`
		Headers    []string          `json:"stored_headers"`
		Base       string            `json:"problem_base"`
		Version    int               `json:"guard_version"`
		Page       string            `json:"problem_page"`
		PageTexts  map[string]string `json:"page_texts"`
		RoleMarker string            `json:"role_marker"`
		Role       string            `json:"role_pattern"`
		Messages   map[string]string
		Problems   map[string]map[string]any
		Statements map[string]string
	}
	text, err := os.ReadFile("contract.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &contract))

	var constants strings.Builder
	declare := func(format string, args ...any) {
		constants.WriteString("    static final " + fmt.Sprintf(format, args...) + ";\n")
	}
	placeholder := regexp.MustCompile(`\$\d+`)
	for _, name := range slices.Sorted(maps.Keys(contract.Statements)) {
		declare("String %s = %q", strings.ToUpper(name), placeholder.ReplaceAllString(contract.Statements[name], "?"))
	}
	declare("int GUARD_VERSION = %d", contract.Version)
	for _, name := range slices.Sorted(maps.Keys(contract.Messages)) {
		declare("String %s_MESSAGE = %q", strings.ToUpper(name), contract.Messages[name])
	}
	declare("Pattern SCHEMA_PATTERN = Pattern.compile(%q)", contract.Schema)
	declare("Pattern KEY_PARAMETERS = Pattern.compile(%q)", contract.Parameters)
	declare("String ROLE_MARKER = %q", contract.RoleMarker)
	declare("Pattern ROLE_PATTERN = Pattern.compile(%q)", contract.Role)
	declare("String RUN_TARGET = %q", contract.RunTarget)
	declare("Pattern TRANSIENT = Pattern.compile(%q)", contract.Transient)
	declare(`List<String> STANDBY_WARNINGS = List.of("%s")`, strings.Join(contract.Warnings, `", "`))
	declare(`List<String> STORED_HEADERS = List.of("%s")`, strings.Join(contract.Headers, `", "`))
	declare("String PROBLEM_BASE = %q", contract.Base)
	declare("String PROBLEM_PAGE = %q", contract.Page)
	var texts, entries []string
	for _, name := range slices.Sorted(maps.Keys(contract.PageTexts)) {
		texts = append(texts, fmt.Sprintf("\n        Map.entry(%q, %q)", name, contract.PageTexts[name]))
	}
	declare("Map<String, String> PAGE_TEXTS = Map.ofEntries(%s)", strings.Join(texts, ","))
	for _, name := range slices.Sorted(maps.Keys(contract.Problems)) {
		p := contract.Problems[name]
		entries = append(entries, fmt.Sprintf("\n        Map.entry(%q, new Problem(%v, %v, %q, %q, %q, %q))",
			name, p["status"], p["retry_after"], p["code"], p["retry"], p["title"], p["detail"]))
	}
	constants.WriteString("    public static final Map<String, Problem> PROBLEMS = Map.ofEntries(" + strings.Join(entries, ",") + ");\n")
	return `package io.github.payonce.guard;

import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Generated from clients/contract.json by "make generate". Do not edit. Adapters read its problems. */
public final class Contract {
` + constants.String() + `
    private Contract() {
    }

    public record Problem(int status, int retryAfter, String code, String retry, String title, String detail) { }
}
`
}

// joinJavaSources returns the Java library as a single file, for projects that copy it. All other classes become
// nested classes of IdempotencyGuard.
func joinJavaSources(t *testing.T) string {
	paths, err := filepath.Glob(javaCore + "*.java")
	require.NoError(t, err)
	var (
		header   = regexp.MustCompile(`(?m)^(package|import) .*\n`)
		public   = regexp.MustCompile(`(?m)^public ((final )?class )`)
		internal = regexp.MustCompile(`(?m)^(abstract class|final class|record) `)
		line     = regexp.MustCompile(`(?m)^.`)
		imports  []string
		filter   string
		nested   strings.Builder
	)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		imports = append(imports, header.FindAllString(string(text), -1)[1:]...)
		source := strings.TrimSpace(header.ReplaceAllString(string(text), ""))
		if filepath.Base(path) == "IdempotencyGuard.java" {
			filter = strings.TrimSuffix(source, "}")
			continue
		}
		source = internal.ReplaceAllString(public.ReplaceAllString(source, "public static $1"), "private static $0")
		nested.WriteString("\n" + line.ReplaceAllString(source, "    $0") + "\n")
	}
	slices.Sort(imports)
	return "// Generated from clients/java/guard by `make generate`. Licensed under the Apache License, Version 2.0.\n" +
		strings.Join(slices.Compact(imports), "") + "\n" + filter + nested.String() + "}\n"
}
