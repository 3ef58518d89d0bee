// Package kube runs Kubernetes for tests. Start runs the control plane on loopback, and StartKubelet stands in for the kubelets, which any
// user can do. Host and StartMachine run a whole cluster with containers, which needs root.
package kube

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

const startWithin = 3 * time.Minute

// Cluster is etcd, the API server and the controller manager. Nothing runs its pods before StartKubelet.
type Cluster struct {
	// Env leads kubectl and helm to this cluster and to no other.
	Env []string

	t                  testing.TB
	folder, url, token string
	context            string // the current one
	client             *http.Client
}

// Start runs a cluster until the test ends. Each namespace has a context of its name, and the Pod Security Standard restricted. The first
// is the current one.
func Start(t testing.TB, namespaces ...string) *Cluster {
	long.Test(t, "it runs Kubernetes' API server")
	need(t, controlPlane...)
	c := &Cluster{t: t}
	c.start("127.0.0.1", namespaces, "--endpoint-reconciler-type=none")
	c.control("kube-controller-manager", "--controllers=statefulset,disruption,deployment,replicaset,persistentvolume-binder,pvc-protection")
	return c
}

var controlPlane = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"}

// start runs etcd, and the API server at an IP address.
func (c *Cluster) start(address string, namespaces []string, flags ...string) {
	t := c.t
	api, etcd := port.For(t), "http://"+port.Address(port.For(t))
	c.folder, c.url, c.token, c.context = t.TempDir(), fmt.Sprint("https://", address, ":", api), rand.Text(), namespaces[0]
	c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} // it signs its own certificate
	t.Cleanup(c.client.CloseIdleConnections)

	var contexts []string
	for _, name := range namespaces {
		contexts = append(contexts, fmt.Sprintf(`{"name": %q, "context": {"cluster": "c", "user": "c", "namespace": %[1]q}}`, name))
	}
	config := c.write("config", fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": %q, "contexts": [%s],
		"clusters": [{"name": "c", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}],
		"users": [{"name": "c", "user": {"token": %q}}]}`, c.context, strings.Join(contexts, ","), c.url, c.token))
	c.Env = []string{"KUBECONFIG=" + config, "KUBECACHEDIR=" + c.folder, "HELM_KUBEAPISERVER=" + c.url, "HELM_KUBECONTEXT=", "HELM_NAMESPACE="}

	key, err := rsa.GenerateKey(rand.Reader, 2048)
	c.must(err)
	keyFile := c.write("key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	c.run("etcd", "--data-dir", c.folder+"/etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", "http://"+port.Address(port.For(t)), "--unsafe-no-fsync")
	c.run("kube-apiserver", append(flags, "--etcd-servers", etcd, "--bind-address", address, "--advertise-address", address, fmt.Sprint("--secure-port=", api),
		"--cert-dir", c.folder, "--token-auth-file", c.write("tokens", c.token+",test,1,system:masters\n"),
		"--authorization-mode=RBAC", "--service-account-issuer=test", "--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile,
		"--disable-admission-plugins=TaintNodesByCondition")...) // no controller would take the taints off
	c.await("the API server", func() error { return c.call(http.MethodGet, "/readyz", "", nil) })
	for _, name := range namespaces {
		c.create("namespaces", `{"metadata": {"name": %q, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, name)
	}
}

// await repeats try until it succeeds.
func (c *Cluster) await(what string, try func() error) {
	c.t.Helper()
	end := time.Now().Add(startWithin)
	for err := try(); err != nil; err = try() {
		if time.Now().After(end) {
			c.t.Fatalf("%s does not become ready: %v", what, err)
		}
		clock.Sleep(c.t.Context(), lookEvery)
	}
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *Cluster) write(name, text string) (path string) {
	path = filepath.Join(c.folder, name)
	c.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

type object = map[string]any

func (c *Cluster) writeJSON(name string, o object) (path string) {
	text, err := json.Marshal(o)
	c.must(err)
	return c.write(name, string(text))
}

func (c *Cluster) kubeconfig() string { return filepath.Join(c.folder, "config") }

// control runs a client of the API server that is part of the control plane.
func (c *Cluster) control(program string, args ...string) {
	c.run(program, append(args, "--kubeconfig", c.kubeconfig(), "--secure-port=0", "--leader-elect=false")...)
}

func (c *Cluster) run(program string, args ...string) {
	cmd, said := exec.Command(program, args...), new(child.Tail)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + os.TempDir()} // with more, it might find a cluster that the test itself runs in
	cmd.Stdout, cmd.Stderr = said, said
	p, err := child.Start(cmd)
	c.must(err)
	c.t.Cleanup(func() {
		if p.Ended() {
			c.t.Errorf("%s has ended: %s", program, said)
		}
		p.Kill()
	})
}

func (c *Cluster) create(kind, format string, args ...any) {
	c.t.Helper()
	c.must(c.call(http.MethodPost, "/api/v1/"+kind, fmt.Sprintf(format, args...), nil))
}

// call sends JSON to the API server, and reads the answer unless into is nil.
func (c *Cluster) call(method, path, body string, into any) error {
	request, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	answer, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	switch {
	case err != nil:
		return err
	case answer.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s: %s", method, path, text)
	case into == nil:
		return nil
	}
	return json.Unmarshal(text, into)
}
