//go:build slow && nightly

package cli

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	strictyaml "sigs.k8s.io/yaml"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
)

// container is a container that runs the payonce image in compose.yaml or
// deploy/.
type container struct {
	file, name string
	line       []string
	// environment maps each variable to its value. A value that comes from a
	// secret is empty.
	environment map[string]string
}

// payonce accepts every command line in compose.yaml and deploy/, and the
// command reads every variable that is set for it.
func TestDeployedCommandLines(t *testing.T) {
	t.Parallel()
	all := deployed(t)
	require.GreaterOrEqual(t, len(all), 7)
	for _, c := range all {
		what := c.file + ", " + c.name
		command, flags, err := newRoot().Find(c.line)
		require.NoError(t, err, what)
		require.Equal(t, c.line[0], command.Name(), what)
		require.NoError(t, command.ParseFlags(flags), what)
		require.Empty(t, command.Flags().Args(), what)

		require.NotContains(t, c.environment["PAYONCE_DATABASE_URL"], "${", "%s: a password may have what a URL may not", what)
		known := variablesOf(command)
		known["PGPASSWORD"] = true
		if c.line[0] == "serve" {
			for _, name := range providerVariables(t, c) {
				known[name] = true
			}
		}
		for name := range c.environment {
			require.True(t, known[name], "%s: payonce %s does not read %s", what, c.line[0], name)
		}
	}
}

// A server in a container has each setting of the checklist's payonce.env for Alipay. On Kubernetes, a setting's file
// is the one that the checklist names, by way of the secrets that docs/deploy.md creates.
func TestDeployedServersFitTheChecklist(t *testing.T) {
	t.Parallel()
	checklist := readBlock(t, "going-live.md", "PAYONCE_OUTBOX_URL") + readBlock(t, "going-live.md", "ALIPAY_APP_ID") +
		"PAYONCE_DATABASE_URL_FILE=server-url.txt"
	settings := regexp.MustCompile(`(?m)^(PAYONCE_\w+)=(.*)$`).FindAllStringSubmatch(checklist, -1)
	require.Greater(t, len(settings), 8)
	const manifest = "../../deploy/kubernetes/server.yaml"
	mounted, servers := listMountedFiles(t, manifest), 0
	for _, c := range deployed(t) {
		if c.line[0] != "serve" {
			continue
		}
		servers++
		for _, setting := range settings {
			name, isFile := strings.CutSuffix(setting[1], secret.FileSuffix)
			value, found := c.environment[setting[1]]
			_, foundWithoutFile := c.environment[name]
			require.True(t, found || foundWithoutFile, "%s lacks %s", c.file, name)
			if c.file != manifest {
				continue
			}
			if isFile {
				value = mounted[value]
			}
			if name == "PAYONCE_NUMBER_PREFIX" { // No manifest gives everybody the same one.
				require.Empty(t, value)
				continue
			}
			require.Equal(t, setting[2], value, name)
		}
	}
	require.Equal(t, 2, servers)
}

// listMountedFiles maps each path of a secret in the manifest's first container to the file that kubectl read it from.
func listMountedFiles(t *testing.T, manifest string) map[string]string {
	var deployment appsv1.Deployment
	require.NoError(t, strictyaml.Unmarshal(documents(t, manifest)[0], &deployment))
	pod := deployment.Spec.Template.Spec
	folders := map[string]string{}
	for _, mount := range pod.Containers[0].VolumeMounts {
		for _, volume := range pod.Volumes {
			if volume.Name == mount.Name {
				folders[volume.Secret.SecretName] = mount.MountPath
			}
		}
	}
	files := map[string]string{}
	for line := range strings.Lines(readBlock(t, "deploy.md", "kubectl create secret")) {
		for _, file := range regexp.MustCompile(`--from-file=(\S+)=(\S+)`).FindAllStringSubmatch(line, -1) {
			files[folders[strings.Fields(line)[4]]+"/"+file[1]] = file[2]
		}
	}
	return files
}

// variablesOf returns the environment variables that can set a command's flags.
func variablesOf(command *cobra.Command) map[string]bool {
	known := map[string]bool{}
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		known[variable(flag)] = true
		if flag.Annotations[secretFlag] != nil {
			known[variable(flag)+secret.FileSuffix] = true
		}
	})
	return known
}

// providerVariables configures the providers as the container does, with the
// simulator's secrets in place of real ones, and returns the variables that
// were read.
func providerVariables(t *testing.T, c container) []string {
	t.Helper()
	keys, err := pspsim.SharedKeys()
	require.NoError(t, err)
	simulator, err := demoenv.NewSimulator(t.Context(), keys, "http://"+freeport.Closed())
	require.NoError(t, err)
	defer simulator.Close()
	values := map[string]string{}
	for _, setting := range simulator.Environment("http://" + freeport.Closed()) {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	var read []string
	_, err = providers.Configured(func(name string) string {
		read = append(read, name)
		value, ok := c.environment[name]
		setting, isFile := strings.CutSuffix(name, secret.FileSuffix)
		if !ok || !isFile {
			return value
		}
		path := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(path, []byte(values[setting]), 0o600))
		return path
	}, http.DefaultClient)
	require.NoError(t, err, "%s, %s", c.file, c.name)
	return read
}

// deployed returns the containers in compose.yaml and deploy/ that use the payonce image with its
// default entrypoint.
func deployed(t *testing.T) []container {
	t.Helper()
	files, err := filepath.Glob("../../deploy/*/*.yaml")
	require.NoError(t, err)
	var all []container
	for _, file := range append(files, "../../compose.yaml") {
		for _, document := range documents(t, file) {
			var node any
			require.NoError(t, yaml.Unmarshal(document, &node), file)
			for _, c := range containers(node, "") {
				c.file = file
				all = append(all, c)
			}
		}
	}
	return all
}

// documents splits a file at its --- lines.
func documents(t *testing.T, file string) [][]byte {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	var all [][]byte
	for {
		var document any
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return all
		}
		require.NoError(t, err, file)
		one, err := yaml.Marshal(document)
		require.NoError(t, err, file)
		all = append(all, one)
	}
}

func containers(node any, key string) []container {
	var all []container
	switch node := node.(type) {
	case []any:
		for _, each := range node {
			all = append(all, containers(each, "")...)
		}
	case map[string]any:
		if c, ok := containerOf(node, key); ok {
			all = append(all, c)
		}
		for name, each := range node {
			all = append(all, containers(each, name)...)
		}
	}
	return all
}

func containerOf(node map[string]any, key string) (container, bool) {
	words, ok := node["command"].([]any) // Compose
	if !ok {
		words, ok = node["args"].([]any) // Kubernetes
	}
	if _, other := node["entrypoint"]; !ok || other || node["image"] != "payonce" {
		return container{}, false
	}
	c := container{name: key, environment: map[string]string{}}
	if name, ok := node["name"].(string); ok {
		c.name = name
	}
	for _, word := range words {
		c.line = append(c.line, word.(string))
	}
	compose, _ := node["environment"].(map[string]any)
	for name, value := range compose {
		c.environment[name] = value.(string)
	}
	kubernetes, _ := node["env"].([]any)
	for _, variable := range kubernetes {
		variable := variable.(map[string]any)
		value, _ := variable["value"].(string)
		c.environment[variable["name"].(string)] = value
	}
	return c, true
}

// No Kubernetes manifest has a field that is unknown for its kind.
func TestDeployedManifests(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../deploy/*/*.yaml")
	require.NoError(t, err)
	found := map[string]int{}
	for _, file := range files {
		for _, document := range documents(t, file) {
			var head struct {
				Kind       string `json:"kind"`
				APIVersion string `json:"apiVersion"`
			}
			require.NoError(t, strictyaml.Unmarshal(document, &head), file)
			kind := head.APIVersion + " " + head.Kind
			into, ok := map[string]any{
				"apps/v1 Deployment": &appsv1.Deployment{}, "batch/v1 Job": &batchv1.Job{},
				"v1 Service": &corev1.Service{}, "policy/v1 PodDisruptionBudget": &policyv1.PodDisruptionBudget{},
			}[kind]
			if head.Kind == "" {
				continue // not Kubernetes: a payonce or Compose file
			}
			require.True(t, ok, "%s: %s", file, kind)
			require.NoError(t, strictyaml.UnmarshalStrict(document, into), "%s: %s", file, kind)
			found[head.Kind]++
			if deployment, ok := into.(*appsv1.Deployment); ok {
				requireSound(t, file, deployment)
			}
		}
	}
	require.Equal(t, map[string]int{"Deployment": 3, "Job": 1, "Service": 3, "PodDisruptionBudget": 1}, found)
}

// requireSound checks that a deployment has probes, and a grace period that is
// long enough for a graceful shutdown.
func requireSound(t *testing.T, file string, deployment *appsv1.Deployment) {
	t.Helper()
	pod := deployment.Spec.Template
	require.Equal(t, deployment.Spec.Selector.MatchLabels, pod.Labels, file)
	for _, c := range pod.Spec.Containers {
		if c.Image != "payonce" {
			continue
		}
		require.NotNil(t, c.ReadinessProbe, file)
		require.NotNil(t, c.LivenessProbe, file)
		if c.Args[0] == "proxy" {
			require.Equal(t, "/healthz", c.ReadinessProbe.HTTPGet.Path, "%s: what needs no database goes on without it", file)
		}
		require.True(t, *c.SecurityContext.ReadOnlyRootFilesystem, file)
		if c.Args[0] == "console" { // no payment waits for it
			continue
		}
		command, flags, err := newRoot().Find(c.Args)
		require.NoError(t, err)
		require.NoError(t, command.ParseFlags(flags))
		stop, err := command.Flags().GetDuration("stop-within")
		require.NoError(t, err)
		drain, err := command.Flags().GetDuration("drain-delay")
		require.NoError(t, err)
		require.Positive(t, drain, "%s: requests that still come are refused", file)
		require.Greater(t, float64(*pod.Spec.TerminationGracePeriodSeconds), (stop + drain + httpserver.HaltTimeout).Seconds(), file)
	}
}
