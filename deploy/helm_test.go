package deploy

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
)

func needHelm(t *testing.T) {
	long.Test(t, "it runs helm")
	if _, err := exec.LookPath("helm"); err != nil {
		leftout.Skip(t, "the Helm chart", err)
	}
}

func TestTheManifestsAreThoseOfTheChart(t *testing.T) {
	needHelm(t)
	made := t.TempDir()
	if said, err := exec.Command("helm/manifests.sh", made).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	ok(t, fs.WalkDir(os.DirFS(made), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && read(t, filepath.Join(made, name)) != read(t, filepath.Join("kubernetes", name)) {
			t.Errorf("%s differs from the chart: change the chart, and run deploy/helm/manifests.sh", name)
		}
		return err
	}))
}

func TestValuesThatCannotWorkAreRefused(t *testing.T) {
	needHelm(t)
	for values, want := range map[string]string{
		"config.shards=1":                   "set image",
		"image=x":                           "give either config",
		"image=x,config.shards=1,replica=5": "replica",
		"image=x,config.shards=1,secrets.tls.ca=text": "--set-file secrets.tokens",
	} {
		said, err := exec.Command("helm", "template", "helm/watershed", "--set", values).CombinedOutput()
		if err == nil || !strings.Contains(string(said), want) {
			t.Errorf("%s: %v: %.300s; want %q", values, err, said, want)
		}
	}
}
