// Package reference_test generates api.md from openapi.yaml, and from requests to a real server.
package reference_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const conventions = "This page is generated from [openapi.yaml](../../internal/api/openapi.yaml). " +
	"The [client guide](../client.md) shows how the routes work together.\n\n" +
	"Send your API key as `Authorization: Bearer sk_…` to every route below `/v1`. Every route accepts and returns " +
	"an `X-Request-Id` for the logs, and every `GET` route also accepts `HEAD`.\n\n" +
	"A test sends each example to a server with the [simulator](../psp/simulator.md). The examples leave out " +
	"`Authorization` and `Content-Type`, and show one fixed time. `…` stands for text that varies or is long.\n\n" +
	"A field in bold is required. In a request, a field that is `null` counts as absent. " +
	"The limits after a type bound an integer's value, or the length of a string or list. A time is in RFC 3339. " +
	"The last page of a list has no `next`, except for [events](../webhooks.md#polling-for-events)."

// The page describes these parts of openapi.yaml once, instead of with each route that has them.
var (
	commonParameters = []string{
		"IdempotencyKey", "OrderId", "Sku", "OrderFilter", "NumberFilter", "TradeNoFilter", "Limit", "Cursor",
	}
	commonTypes = []string{
		"Amount", "Currency", "RequestCurrency", "Metadata", "RequestMetadata", "Provider", "OrderStatus",
	}
	commonErrors = []string{
		"unauthorized", "body_malformed", "body_incomplete", "body_too_large", "field_invalid",
		"idempotency_key_missing", "idempotency_key_repeated", "idempotency_key_invalid", "key_in_progress", "key_reused",
		"internal_error", "database_unavailable", "server_busy",
	}
)

var parameterColumns = []string{"parameter", "in", "type", "meaning"}

func TestGeneratedAPI(t *testing.T) {
	document, examples := readDocument(t), recordExamples(t)
	var routes, sections []string
	addOperation := func(route string, operation node, shared []node) {
		id, summary := operation.get("operationId").Value, operation.get("summary").Value
		require.NotEmpty(t, examples[id], "recordExamples sends no request to %s", id)
		routes = append(routes, "- ["+quote(route)+"]("+formatAnchor(summary)+")")
		sections = append(sections, "### "+summary, quote(route))
		sections = slices.Concat(sections, describeOperation(operation, shared), examples[id])
	}
	for _, tag := range document.get("tags").items() {
		name := tag.get("name").Value
		sections = append(sections, "## "+strings.ToUpper(name[:1])+name[1:], describe(tag))
		for path, item := range document.get("paths").entries() {
			for method, operation := range item.entries() {
				if method != "head" && slices.Contains(operation.get("tags").values(), name) {
					addOperation(strings.ToUpper(method)+" "+path, operation, item.get("parameters").items())
				}
			}
		}
	}
	sections = append(sections, "## Merchant webhooks")
	for _, item := range document.get("webhooks").entries() {
		addOperation("POST to your --outbox-url", item.get("post"), nil)
	}
	require.Len(t, routes, len(examples)-1, "an example's operation has no known tag") // one example is the error's
	blocks := slices.Concat(
		[]string{conventions, "## Routes"},
		[]string{strings.Join(routes, "\n")}, sections,
		describeCommonParts(document), describeObjects(document), describeHeaders(document),
		describeErrors(), examples["error"])
	generated.Page(t, "api", "API reference", slices.DeleteFunc(blocks, func(b string) bool { return b == "" })...)
}

// describeOperation leaves out what the sections on parameters and errors say for several routes.
func describeOperation(operation node, shared []node) []string {
	var parameters [][]string
	var common, responses, codes []string
	for _, parameter := range slices.Concat(shared, operation.get("parameters").items()) {
		switch name := parameter.get("name").Value; {
		case name == "X-Request-Id":
		case slices.Contains(commonParameters, parameter.refName()):
			common = append(common, quote(name))
		default:
			parameters = append(parameters, describeParameter(parameter))
		}
	}
	for status, response := range operation.get("responses").entries() {
		problems := response.get("content", "application/problem+json", "examples")
		for code := range problems.entries() {
			if !slices.Contains(commonErrors, code) {
				codes = append(codes, "["+quote(code)+"](../problems.md#"+code+")")
			}
		}
		if !problems.exists() {
			text := status + ":"
			if schema := response.get("content", "application/json", "schema"); schema.exists() {
				text = status + " with " + describeType(schema) + "."
			}
			responses = append(responses, "- "+text+" "+describe(response))
		}
	}
	body := operation.get("requestBody", "content", "application/json", "schema")
	fields := describeFields(body)
	if isObject(body) {
		fields = "The body is an " + describeType(body) + "."
	}
	return []string{
		describe(operation), formatList("[Common parameters](#common-parameters)", common),
		formatTable(parameterColumns, parameters), fields,
		strings.Join(responses, "\n"), formatList("[Errors](#errors)", codes),
	}
}

func describeParameter(parameter node) []string {
	name, where, kind := parameter.get("name").Value, parameter.get("in").Value, describeType(parameter.get("schema"))
	if name == "Idempotency-Key" {
		kind = "string" // its schema's limit includes quotes and escapes
	}
	if parameter.get("required").Value == "true" {
		where += ", required"
	}
	return []string{quote(name), where, kind, describe(parameter)}
}

func describeCommonParts(document node) []string {
	var parameters, types [][]string
	for _, name := range commonParameters {
		parameters = append(parameters, describeParameter(document.get("components", "parameters", name)))
	}
	for _, name := range commonTypes {
		schema := document.get("components", "schemas", name)
		types = append(types, []string{name, describeType(schema), describe(schema)})
	}
	return []string{
		"## Common parameters", formatTable(parameterColumns, parameters),
		"## Common types", formatTable([]string{"name", "type", "meaning"}, types),
	}
}

// isObject reports whether a schema has a section under Objects. Requests and pages are described with their routes.
func isObject(schema node) bool { return hasSection(schema.refName(), schema) }

func hasSection(name string, schema node) bool {
	isInline := strings.HasSuffix(name, "Request") || strings.HasSuffix(name, "Page")
	return name != "" && !isInline && schema.get("properties").exists()
}

func describeObjects(document node) []string {
	blocks := []string{"## Objects", "An optional field is absent when it has no value."}
	for name, schema := range document.get("components", "schemas").entries() {
		if hasSection(name, schema) {
			blocks = append(blocks, "### "+name, describe(schema), describeFields(schema))
		}
	}
	return blocks
}

// providerField matches the description of a charge's field that only one or two providers take.
var providerField = regexp.MustCompile(`^(Alipay|WeChat Pay|Stripe|2C2P)[ .,]`)

func describeFields(schema node) string {
	var rows [][]string
	var providerFields []string
	for name, field := range schema.get("properties").entries() {
		kind, meaning := describeType(field), describe(field)
		label := quote(name)
		if slices.Contains(schema.get("required").values(), name) {
			label = "**" + label + "**"
		}
		if isObject(field) || slices.Contains(commonTypes, field.refName()) {
			meaning = field.own("description").Value
		}
		if providerField.MatchString(meaning) { // The provider's guide explains it.
			providerFields = append(providerFields, quote(name)+describeLimits(field))
			continue
		}
		if last := len(rows) - 1; last >= 0 && rows[last][1] == kind && rows[last][2] == meaning {
			rows[last][0] += ", " + label
			continue
		}
		rows = append(rows, []string{label, kind, meaning})
	}
	table := formatTable([]string{"field", "type", "meaning"}, rows)
	return strings.TrimSpace(table + "\n" + formatList("Fields of single providers", providerFields))
}

func describeType(schema node) string {
	choices := slices.Concat(schema.get("enum").values(), schema.get("const").values())
	switch {
	case isObject(schema):
		return linkTo(schema.refName())
	case slices.Contains(commonTypes, schema.refName()):
		return "[" + schema.refName() + "](#common-types)"
	case schema.get("allOf").exists():
		return describeType(schema.get("allOf").items()[0])
	case schema.get("items").exists():
		return "list of " + describeType(schema.get("items")) + describeLimits(schema)
	case len(choices) > 0:
		return quote(strings.Join(choices, "`, `"))
	case schema.get("properties").exists():
		var fields []string
		for name, field := range schema.get("properties").entries() {
			fields = append(fields, quote(name)+": "+describeType(field))
		}
		return strings.Join(fields, "; ")
	case schema.get("format").Value == "date-time":
		return "time"
	}
	return schema.get("type").values()[0] + describeLimits(schema)
}

func describeLimits(schema node) string {
	var limits []string
	for _, limit := range []struct {
		path   []string
		format string
	}{
		{[]string{"minimum"}, "≥%s"},
		{[]string{"maximum"}, "≤%s"},
		{[]string{"default"}, "default %s"},
		{[]string{"maxLength"}, "≤%s"},
		{[]string{"maxItems"}, "≤%s"},
		{[]string{"maxProperties"}, "≤%s keys"},
		{[]string{"propertyNames", "maxLength"}, "key length ≤%s"},
		{[]string{"additionalProperties", "maxLength"}, "value length ≤%s"},
	} {
		if value := schema.get(limit.path...); value.exists() {
			number := strings.NewReplacer("-9007199254740991", "1−2⁵³", "9007199254740991", "2⁵³−1").Replace(value.Value)
			limits = append(limits, fmt.Sprintf(limit.format, number))
		}
	}
	if len(limits) == 0 {
		return ""
	}
	return " (" + strings.Join(limits, ", ") + ")"
}

func describeHeaders(document node) []string {
	meanings := map[string]string{}
	for _, item := range document.get("paths").entries() {
		for _, response := range item.get("post", "responses").entries() {
			for name, header := range response.get("headers").entries() {
				meanings[name] = describe(header)
			}
		}
	}
	var rows [][]string
	for name, meaning := range meanings {
		if meaning != "" {
			rows = append(rows, []string{quote(name), meaning})
		}
	}
	slices.SortFunc(rows, slices.Compare)
	return []string{"## Response headers", generated.Table([]string{"header", "meaning"}, rows)}
}

func describeErrors() []string {
	return []string{"## Errors", "An error's body is a " + linkTo("Problem") + ", and [its code](../problems.md) says " +
		"what to do. The routes above leave out these general errors: " + quote(strings.Join(commonErrors, "`, `")) + "."}
}

var manualPage = regexp.MustCompile(`docs/([a-z0-9/-]+\.md)`)

// describe returns a node's description on one line, with links to the pages that it names.
func describe(n node) string {
	return manualPage.ReplaceAllString(strings.Join(strings.Fields(n.get("description").Value), " "), "[$0](../$1)")
}

func formatTable(header []string, rows [][]string) string {
	if len(rows) == 0 {
		return ""
	}
	return generated.Table(header, rows)
}

func formatList(label string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return label + ": " + strings.Join(items, ", ") + "."
}

func quote(code string) string { return "`" + code + "`" }

func linkTo(heading string) string { return "[" + heading + "](" + formatAnchor(heading) + ")" }

func formatAnchor(heading string) string {
	return "#" + strings.NewReplacer(" ", "-", "'", "", ",", "").Replace(strings.ToLower(heading))
}
