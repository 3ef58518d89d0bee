package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/jepsen/port"
)

func TestACheckNamesAllThatFailsAndLeavesNothingBehind(t *testing.T) {
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer right" {
			http.Error(w, `{"error_code": 401}`, http.StatusUnauthorized)
			return
		}
		http.Error(w, `{"error_code": 40403}`, http.StatusNotFound)
	}))
	defer registry.Close()
	nobody := func() string { return port.Address(port.For(t)) }
	t.Setenv("RIGHT", "right")
	t.Setenv("DSN", "postgres://u:hush@"+nobody()+"/db")
	t.Setenv("CACHE", "valkey://u:hush@"+nobody())
	dir := t.TempDir()
	good := fmt.Sprintf(`{deployment: d, region: a, node: n, shards: 1, regions: [{name: a, member: 1}], data: %[1]s/new/data,
  nodes: [{id: n, raft: %[2]q, grpc: %[3]q, http: %[4]q}], kafka: {brokers: [%[5]q]}, schema_registries: [{url: %[6]q, token: "env:RIGHT"}],
  targets: {files: [{name: lake, url: %[1]s}], webhook: [{name: hook, url: %[6]q}]}}`, dir, nobody(), nobody(), nobody(), kafka.ListenAddrs()[0], registry.URL)
	bad := strings.NewReplacer(dir+"/new/data", ".", "env:RIGHT", "env:DSN", "kafka: {", "kafka: {tls: {ca: none}, ", "targets: {",
		`processors: [{command: [./none]}], tls: {mode: require, ca: none, cert: none, key: none},
  targets: {postgres: [{name: db, dsn: "env:DSN"}], valkey: [{name: cache, url: "env:CACHE"}], `).Replace(good)
	t.Chdir(files(t, map[string]string{"good.yaml": good, "bad.yaml": bad}))

	out, stderr, status := watershed(t, "node", "--config", "good.yaml", "--check")
	if left, _ := os.ReadDir(dir); status != cli.StatusOK || len(left) > 0 || !strings.Contains(string(out), "note    node n: the node does not respond") {
		t.Errorf("status %d, and %v are left: %s%s", status, left, out, stderr)
	}
	out, stderr, status = watershed(t, "node", "--config", "bad.yaml", "--check")
	const want = "failed these checks: data, tls and access, kafka, schema_registries[0], targets.postgres db, targets.valkey cache, processors[0]\n"
	if status != cli.StatusFailure || !strings.HasSuffix(stderr, want) || strings.Contains(string(out), "hush") {
		t.Errorf("status %d: %s%s", status, out, stderr)
	}
}
