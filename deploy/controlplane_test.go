package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/kube"
)

// controlPlane is Kubernetes' API server with its controllers, on loopback. It has no kubelet: a test sets the status of pods.
type controlPlane struct {
	t      *testing.T
	folder string
}

func startControlPlane(t *testing.T) *controlPlane {
	for _, variable := range kube.Start(t, "watershed").Env {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	return &controlPlane{t, t.TempDir()}
}

func (c *controlPlane) write(name, text string) (path string) {
	path = filepath.Join(c.folder, name)
	ok(c.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (c *controlPlane) kubectl(args ...string) {
	c.t.Helper()
	if said, err := exec.Command("kubectl", args...).CombinedOutput(); err != nil {
		c.t.Fatalf("kubectl %s: %v: %s", args, err, said)
	}
}
