package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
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

// start runs a program until the test ends, and returns a function that reads its output.
func (c *controlPlane) start(program string, args ...string) (output func() string) {
	log, err := os.CreateTemp(c.folder, "log")
	ok(c.t, err)
	defer log.Close()
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	ok(c.t, cmd.Start())
	c.t.Cleanup(func() { _ = cmd.Wait() })
	return func() string { return read(c.t, log.Name()) }
}

func (c *controlPlane) kubectl(args ...string) {
	c.t.Helper()
	if said, err := exec.Command("kubectl", args...).CombinedOutput(); err != nil {
		c.t.Fatalf("kubectl %s: %v: %s", args, err, said)
	}
}

// await waits until kubectl prints a text.
func (c *controlPlane) await(want string, args ...string) {
	c.t.Helper()
	c.until(want, func() string {
		said, _ := exec.Command("kubectl", args...).Output()
		return string(said)
	})
}

// until waits until a text ends with another.
func (c *controlPlane) until(want string, look func() string) {
	c.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !strings.HasSuffix(look(), want); clock.Sleep(c.t.Context(), 300*time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("waited for %q, and have %q", want, look())
		}
	}
}

func (c *controlPlane) setReady(pod, status string) {
	c.t.Helper()
	c.await(pod, "get", "pod", pod, "--output", "jsonpath={.metadata.name}")
	c.kubectl("patch", "pod", pod, "--subresource=status", "--patch", fmt.Sprintf(
		`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`, status, time.Now().Format(time.RFC3339)))
}

func TestAnUpdateTakesNoPodWhileAnotherIsDown(t *testing.T) {
	c := startControlPlane(t)
	manifests, err := exec.Command("kubectl", "kustomize", "kubernetes/base").Output()
	ok(t, err)
	apply := func(changes ...string) {
		c.kubectl("apply", "--filename", c.write("all.yaml", strings.NewReplacer(changes...).Replace(string(manifests))))
	}
	images := func(want string) {
		t.Helper()
		var all []string
		for _, tag := range strings.Fields(want) {
			all = append(all, "registry.example.org/watershed:"+tag)
		}
		c.await(strings.Join(all, " "), "get", "pods", "--output", "jsonpath={.items[*].spec.containers[0].image}")
	}
	apply("v1.2.0", "old", "  updateStrategy:\n    rollingUpdate: null\n    type: OnDelete\n", "") // as a StatefulSet is by default
	c.setReady("watershed-0", "False")
	c.setReady("watershed-1", "True")
	c.setReady("watershed-2", "True")

	apply("v1.2.0", "new")
	said := c.start("kubernetes/update.sh")
	images("new old old")
	c.until("waiting: 2 of 3 pods are available; not ready: watershed-0\n", said)
	images("new old old")
	c.setReady("watershed-0", "True")
	images("new old new")
	c.setReady("watershed-2", "True")
	images("new new new")
	c.setReady("watershed-1", "True")
	c.until("all 3 pods are up to date\n", said)
	t.Log(said())
}

func TestAnUpdateStopsAtAPodThatFailsACheckOfTheOldOnes(t *testing.T) {
	c := startControlPlane(t)
	manifests, err := exec.Command("kubectl", "kustomize", "kubernetes/base").Output()
	ok(t, err)
	apply := func(tag string) {
		c.kubectl("apply", "--filename", c.write("all.yaml", strings.NewReplacer("v1.2.0", tag, "minReadySeconds: 10", "minReadySeconds: 0").Replace(string(manifests))))
	}
	replaced := func(pod, tag string) {
		t.Helper()
		c.await(":"+tag, "get", "pod", pod, "--output", "jsonpath={.spec.containers[0].image}")
		c.setReady(pod, "True")
	}
	// No pod runs, so a script answers for them. The bucket is down for all.
	kubectl, err := exec.LookPath("kubectl")
	ok(t, err)
	ok(t, os.Chmod(c.write("kubectl", fmt.Sprintf(`#!/bin/sh
[ "$1" = exec ] || exec %q "$@"
echo "FAILED  checkpoints: no response"
%[1]q get pod "$2" --output yaml | grep -q 'image: .*:bad' && echo "FAILED  kafka: no response" || echo "ok      kafka"
exit 1`, kubectl)), 0o700))
	t.Setenv("PATH", c.folder+string(filepath.ListSeparator)+os.Getenv("PATH"))
	pods := []string{"watershed-2", "watershed-1", "watershed-0"}
	apply("old")
	for _, pod := range pods {
		replaced(pod, "old")
	}

	apply("bad")
	said := c.start("kubernetes/update.sh")
	replaced(pods[0], "bad")
	c.until("watershed-2 fails these checks:\nkafka: no response\nCorrect the change or undo it, and run this again. To go on anyway, pass --skip-check.\n", said)

	apply("good")
	said = c.start("kubernetes/update.sh")
	for _, pod := range pods {
		replaced(pod, "good")
	}
	c.until("all 3 pods are up to date\n", said)
}
