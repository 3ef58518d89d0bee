// Package oidc runs a real OIDC provider for tests, on loopback: npm's oidc-provider, as provider.mjs sets it up.
package oidc

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

// Secret is that of all clients.
const Secret = "open-sesame"

// Provider is not safe for concurrent use.
type Provider struct {
	Issuer string

	t       testing.TB
	folder  string
	port    int
	process *child.Process
}

// New returns a Provider that is down. root leads to the top of the repository. It skips the test if the program is not installed.
func New(t testing.TB, root string) *Provider {
	p := &Provider{t: t, folder: filepath.Join(root, "jepsen/oidc"), port: port.For(t)}
	if _, err := os.Stat(filepath.Join(p.folder, "node_modules/oidc-provider")); err != nil {
		leftout.Skip(t, "a real OIDC provider", "run npm ci in jepsen/oidc")
	}
	p.Issuer = "http://" + port.Address(p.port)
	t.Cleanup(p.Kill)
	return p
}

// Start starts it with a new key. back is the console's address that it may lead back to.
func (p *Provider) Start(back string) {
	p.t.Helper()
	var said child.Tail
	cmd := exec.Command("node", "provider.mjs", strconv.Itoa(p.port), Secret, back)
	cmd.Dir = p.folder
	cmd.Stdout = &said
	cmd.Stderr = &said
	var err error
	p.process, err = child.Start(cmd)
	if err != nil {
		p.t.Fatal(err)
	}
	for !strings.Contains(said.String(), "listening") {
		select {
		case <-p.process.Done():
			p.t.Fatalf("the provider has ended: %s", &said)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Kill ends it, if it runs.
func (p *Provider) Kill() {
	if p.process != nil {
		p.process.Kill()
	}
}
