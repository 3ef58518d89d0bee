package deploy

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
)

// controlPlane is Kubernetes' API server with its controllers, on loopback. It has no kubelet: a test sets the status of pods.
type controlPlane struct {
	t      *testing.T
	folder string
}

func startControlPlane(t *testing.T) *controlPlane {
	for _, program := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil {
			leftout.Skip(t, "updates on Kubernetes", program+" is not installed")
		}
	}
	c := &controlPlane{t, t.TempDir()}
	port := func() int {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		ok(t, err)
		defer l.Close()
		return l.Addr().(*net.TCPAddr).Port
	}
	etcd, api := fmt.Sprint("http://127.0.0.1:", port()), port()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	ok(t, err)
	token := rand.Text()
	keyFile := c.write("key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	config := c.write("config", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "c",
		"clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:%d", "insecure-skip-tls-verify": true}}],
		"users": [{"name": "c", "user": {"token": %q}}],
		"contexts": [{"name": "c", "context": {"cluster": "c", "user": "c", "namespace": "watershed"}}]}`, api, token))
	t.Setenv("KUBECONFIG", config)
	t.Setenv("KUBECACHEDIR", c.folder)
	c.start("etcd", "--data-dir", c.folder+"/etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", fmt.Sprint("http://127.0.0.1:", port()))
	c.start("kube-apiserver", "--etcd-servers", etcd, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", fmt.Sprint("--secure-port=", api),
		"--endpoint-reconciler-type=none", "--cert-dir", c.folder, "--token-auth-file", c.write("tokens", token+",test,1,system:masters\n"),
		"--service-account-issuer=test", "--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile)
	c.await("ok", "get", "--raw", "/readyz")
	c.start("kube-controller-manager", "--kubeconfig", config, "--secure-port=0", "--leader-elect=false", "--controllers=statefulset,disruption")
	c.kubectl("create", "namespace", "watershed")
	c.kubectl("label", "namespace", "watershed", "pod-security.kubernetes.io/enforce=restricted")
	return c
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
	long.Test(t, "it runs Kubernetes' API server")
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
