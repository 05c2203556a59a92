//go:build slow

package paymentapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

// classField is a property of a request. Kind is text, time, integer, map or items.
type classField struct {
	Name, Kind string
	Nullable   bool
}

// schema is a part of a JSON schema. Type is a string or a list.
type schema struct {
	Ref        string `yaml:"$ref"`
	Type       any
	Format     string
	Required   []string
	Items      *schema
	Properties map[string]schema
}

// readRequestClasses returns the fields of each request body in openapi.yaml, by operation ID. The fields of an
// order's items are under the name Item.
func readRequestClasses(t *testing.T) map[string][]classField {
	t.Helper()
	var document struct {
		Paths      map[string]map[string]yaml.Node
		Components struct{ Schemas map[string]yaml.Node }
	}
	text, err := os.ReadFile("../../../internal/api/openapi.yaml")
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, &document))
	resolve := func(s schema) (resolved schema) {
		if s.Ref == "" {
			return s
		}
		node := document.Components.Schemas[filepath.Base(s.Ref)]
		require.NoError(t, node.Decode(&resolved))
		return resolved
	}
	kinds := map[string]string{"string": "text", "integer": "integer", "object": "map", "array": "items"}
	classes := map[string][]classField{}
	var add func(class string, object schema)
	add = func(class string, object schema) {
		for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
			property := resolve(object.Properties[name])
			types := strings.Fields(strings.Trim(fmt.Sprint(property.Type), "[]"))
			field := classField{name, kinds[types[0]], slices.Contains(types, "null")}
			require.Equal(t, !slices.Contains(object.Required, name), field.Nullable, "%s.%s is nullable if it is optional", class, name)
			if property.Format == "date-time" {
				field.Kind = "time"
			} else if field.Kind == "items" {
				add("Item", resolve(*property.Items))
			}
			classes[class] = append(classes[class], field)
		}
	}
	for path, item := range document.Paths {
		for method, node := range item {
			var operation struct {
				ID   string `yaml:"operationId"`
				Body struct {
					Content map[string]struct{ Schema schema }
				} `yaml:"requestBody"`
			}
			if method != "parameters" && strings.HasPrefix(path, "/v1/") {
				require.NoError(t, node.Decode(&operation))
				add(operation.ID, resolve(operation.Body.Content["application/json"].Schema))
			}
		}
	}
	return classes
}

// serializedRequest is a request that a shop builds from a generated class. The shop sets the fields in values, and
// all other fields keep their defaults.
type serializedRequest struct{ class, method, path, values string }

var serializedRequests = []serializedRequest{
	{"setStock", http.MethodPut, "/v1/stock/tea%2F1", `{"on_hand":10}`},
	{"adjustStock", http.MethodPost, "/v1/stock/tea%2F1/adjustments", `{"delta":-1}`},
	{"createOrder", http.MethodPost, "/v1/orders", `{"amount":1000,"currency":"CNY"}`},
	{"createOrder", http.MethodPost, "/v1/orders", `{"amount":1000,"currency":"CNY","metadata":{},"items":[]}`},
	{"createOrder", http.MethodPost, "/v1/orders", `{"order_id":"2026/1","amount":1000,"currency":"CNY","expires_at":"2100-01-02T15:04:05+08:00",` +
		`"metadata":{"note":"龙井 🍵 a/b","coupon":null},"items":[{"sku":"tea/1","quantity":2}]}`},
	{"createCharge", http.MethodPost, "/v1/charges", `{"order_id":"2026/1","provider":"stripe","amount":1000,"currency":"CNY","payment_method":"pm_card_visa"}`},
	{"createCharge", http.MethodPost, "/v1/charges", `{"order_id":"b","provider":"stripe","amount":1000,"currency":"CNY","method":"checkout",` +
		`"return_url":"https://shop.example/done?order=b&a=1"}`},
	{"createCharge", http.MethodPost, "/v1/charges", `{"order_id":"c","provider":"alipay","amount":1000,"currency":"CNY","subject":"龙井 🍵"}`},
	{"createCharge", http.MethodPost, "/v1/charges", `{"order_id":"d","provider":"wechat","amount":1000,"currency":"CNY","return_url":""}`},
	{"createCharge", http.MethodPost, "/v1/charges", `{"order_id":"e","provider":"2c2p","amount":1000,"currency":"CNY","metadata":{}}`},
	{"createRefund", http.MethodPost, "/v1/refunds", `{"order_id":"2026/1","amount":100}`},
	{"createRefund", http.MethodPost, "/v1/refunds", `{"order_id":"2026/1","amount":200,"refund_id":"r/1","reason":"1/2 broken"}`},
	{"importCharge", http.MethodPost, "/v1/orders/old/import",
		`{"provider":"alipay","number":"OLD0001","amount":5000,"currency":"CNY"}`},
}

// serialize generates a program from a template and runs it. It returns the JSON body that the program writes for each
// of serializedRequests.
func serialize(t *testing.T, classes map[string][]classField, source string, command ...string) []string {
	t.Helper()
	var program, input strings.Builder
	require.NoError(t, template.Must(template.ParseFiles("testdata/serializers/"+source+".tmpl")).Execute(&program, classes))
	for _, request := range serializedRequests {
		fmt.Fprintf(&input, "%s %s\n", request.class, request.values)
	}
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, source), []byte(program.String()), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "requests"), []byte(input.String()), 0o600))
	output, err := clientapps.Run(t.Context(), dir, append(command, source, "requests")...)
	require.NoError(t, err)
	bodies := strings.Split(output, "\n")
	require.Len(t, bodies, len(serializedRequests))
	return bodies
}

func TestRequestsOfDefaultSerializersAreAccepted(t *testing.T) {
	t.Parallel()
	classes := readRequestClasses(t)
	covered := map[string]bool{"Item": true}
	for _, request := range serializedRequests {
		covered[request.class] = true
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(classes)), slices.Collect(maps.Keys(covered)))

	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	python, err := clientapps.FindPython(t.Context(), root)
	require.NoError(t, err)
	maven, err := clientapps.FindMavenCache(t.Context(), root)
	require.NoError(t, err)
	java := func(libraries, mapper string) []string {
		jars, err := os.ReadFile(filepath.Join(maven, libraries+".classpath"))
		require.NoError(t, err)
		jackson := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(jars)), ":"), func(jar string) bool { return !strings.Contains(jar, "jackson") })
		return []string{"java", "-XX:TieredStopAtLevel=1", "-Dmapper=" + mapper, "-cp", strings.Join(jackson, ":")}
	}
	for name, test := range map[string]struct {
		source  string
		command []string
		// habits lists quirks that must appear in the serializer's output, such as PHP's [] for an empty map.
		// Set undescribed if the API accepts a quirk that openapi.yaml does not allow. The test then skips the
		// validation against that file.
		habits      []string
		undescribed bool
	}{
		"Jackson 2": {"Requests.java", java("boot3-mybatis", "com.fasterxml.jackson.databind.ObjectMapper"), []string{`"expires_at":4102556645.000000000`}, true},
		"Jackson 3": {"Requests.java", java("boot4-jpa", "tools.jackson.databind.ObjectMapper"), nil, false},
		"Pydantic":  {"models.py", []string{python + "/bin/python3", "-X", "utf8"}, nil, false},
		"PHP":       {"requests.php", []string{"php"}, []string{`"metadata":[]`, `https:\/\/`, `\ud83c\udf75`}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bodies := serialize(t, classes, test.source, test.command...)
			for _, habit := range append(test.habits, `"openid":null`, `"expires_at":null`, `"reason":null`) {
				require.Contains(t, strings.Join(bodies, "\n"), habit)
			}
			h := setup(t, func(o *setupOptions) { o.undescribed = test.undescribed })
			h.exec("DELETE FROM payments.api_keys WHERE merchant = 'other'") // A shared account refuses imports.
			mover{h, "alipay"}.sell("OLD0001", "")
			for i, request := range serializedRequests {
				got, err := h.send(t.Context(), request.method, request.path, bodies[i], key(fmt.Sprint(i)))
				require.NoError(t, err)
				require.Less(t, got.status, http.StatusMultipleChoices, "%s\n%s", bodies[i], got.body)
			}
			var order struct {
				Refunded  int
				ExpiresAt string `json:"expires_at"`
				Metadata  map[string]string
			}
			require.NoError(t, json.Unmarshal([]byte(h.get("/v1/orders/2026%2F1").body), &order))
			require.Equal(t, 300, order.Refunded)
			require.Equal(t, "2100-01-02T07:04:05Z", order.ExpiresAt)
			require.Equal(t, map[string]string{"note": "龙井 🍵 a/b"}, order.Metadata)
			require.EqualValues(t, 7, h.get("/v1/stock/tea%2F1").field(t, "on_hand"))
		})
	}
}
