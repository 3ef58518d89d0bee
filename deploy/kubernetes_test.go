package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
)

// TestTheManifestsAreValid needs helm and kubeconform on the PATH, and in WATERSHED_KUBERNETES_API the file api/openapi-spec/swagger.json
// of Kubernetes' source. .ci/tools shows how to get them.
func TestTheManifestsAreValid(t *testing.T) {
	needHelm(t)
	api := os.Getenv("WATERSHED_KUBERNETES_API")
	if api == "" {
		leftout.Skip(t, "the manifests for Kubernetes", "WATERSHED_KUBERNETES_API is not set")
	}
	schemas := writeSchemas(t, api)
	conform := func(manifests string) (string, error) {
		cmd := exec.Command("kubeconform", "-strict", "-summary", "-schema-location", schemas+"/{{.ResourceKind}}{{.KindSuffix}}.json")
		// To kubectl a null removes a field, which the schemas don't know.
		cmd.Stdin = strings.NewReader(strings.ReplaceAll(manifests, ", rollingUpdate: null", ""))
		said, err := cmd.CombinedOutput()
		return string(said), err
	}
	const example = "--values=helm/example.yaml"
	for name, manifests := range map[string]string{
		"the example": helm(t, "template", "helm/watershed", example),
		"every part": helm(t, "template", "helm/watershed", example, "--set",
			"link.enabled=true,autoscaling.enabled=true,mirror.config.region=a,secrets.tokens=text"),
		"the committer": read(t, "watershed-iceberg.yaml"),
	} {
		objects := strings.Count(manifests, "\nkind: ")
		if said, err := conform(manifests); err != nil || !strings.Contains(said, fmt.Sprintf("Valid: %d, Invalid: 0, Errors: 0, Skipped: 0", objects)) {
			t.Errorf("%s: %v: %s", name, err, said)
		}
		if said, err := conform(strings.Replace(manifests, "livenessProbe", "lifenessProbe", 1)); err == nil {
			t.Errorf("%s: a misspelt field is accepted: %s", name, said)
		}
	}
}

// writeSchemas turns Kubernetes' OpenAPI document into a folder with a JSON schema for each kind, in which unknown fields are errors.
func writeSchemas(t *testing.T, api string) (folder string) {
	t.Helper()
	var spec struct{ Definitions map[string]map[string]any }
	if err := json.Unmarshal([]byte(read(t, api)), &spec); err != nil {
		t.Fatal(err)
	}
	folder = t.TempDir()
	write := func(name string, schema any) {
		text, err := json.Marshal(schema)
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name+".json"), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, d := range spec.Definitions {
		if d["properties"] != nil {
			d["additionalProperties"] = false
		}
		if d["format"] == "int-or-string" || strings.HasSuffix(name, ".Quantity") {
			d["type"] = []string{"string", "number"}
		}
		kinds, _ := d["x-kubernetes-group-version-kind"].([]any)
		for _, k := range kinds {
			k := k.(map[string]any)
			group, _, _ := strings.Cut(k["group"].(string), ".")
			file := strings.Replace(fmt.Sprintf("%s-%s-%s", k["kind"], group, k["version"]), "--", "-", 1)
			write(strings.ToLower(file), map[string]string{"$ref": "file://" + folder + "/all.json#/definitions/" + name})
		}
	}
	write("all", map[string]any{"definitions": spec.Definitions})
	return folder
}
