package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
)

// TestTheManifestsAreValid needs kustomize and kubeconform on the PATH, and in WATERSHED_KUBERNETES_API the file api/openapi-spec/swagger.json
// of Kubernetes' source. .ci/tools shows how to get them.
func TestTheManifestsAreValid(t *testing.T) {
	long.Test(t, "it reads the schemas of Kubernetes ten times")
	api := os.Getenv("WATERSHED_KUBERNETES_API")
	if api == "" {
		leftout.Skip(t, "the manifests for Kubernetes", "WATERSHED_KUBERNETES_API is not set")
	}
	schemas := writeSchemas(t, api)
	conform := func(manifests []byte) (string, error) {
		cmd := exec.Command("kubeconform", "-strict", "-summary", "-schema-location", schemas+"/{{.ResourceKind}}{{.KindSuffix}}.json")
		// To kubectl a null removes a field, which the schemas don't know.
		cmd.Stdin = bytes.NewReader(bytes.ReplaceAll(manifests, []byte("    rollingUpdate: null\n"), nil))
		said, err := cmd.CombinedOutput()
		return string(said), err
	}
	for folder, objects := range map[string]int{"base": 7, "autoscaled": 8, "iceberg": 2, "two-regions/us-east": 9, "two-regions/eu-west": 9} {
		var stderr bytes.Buffer
		cmd := exec.Command("kustomize", "build", filepath.Join("kubernetes", folder))
		cmd.Stderr = &stderr
		manifests, err := cmd.Output()
		if err != nil || stderr.Len() > 0 {
			t.Fatalf("%s: %v: %s", folder, err, &stderr)
		}
		if said, err := conform(manifests); err != nil || !strings.Contains(said, fmt.Sprintf("Valid: %d, Invalid: 0, Errors: 0, Skipped: 0", objects)) {
			t.Errorf("%s: %v: %s", folder, err, said)
		}
		if region := "\n    region: " + strings.NewReplacer("base", "us-east", "autoscaled", "us-east").Replace(filepath.Base(folder)) + "\n"; folder != "iceberg" && !bytes.Contains(manifests, []byte(region)) {
			t.Errorf("%s lacks its node.yaml", folder)
		}
		if said, err := conform(bytes.Replace(manifests, []byte("livenessProbe"), []byte("lifenessProbe"), 1)); err == nil {
			t.Errorf("%s: a misspelt field is accepted: %s", folder, said)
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
