package group

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node that has found its log damaged does not open again, whatever it reads then.
func TestAFolderFoundDamagedDoesNotOpenAgain(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.leader()
	c.kill(0)
	path := filepath.Join(c.configs[0].Dir, "stable.db")
	whole := must(os.ReadFile(path))
	b := bytes.ReplaceAll(whole, []byte("CurrentTerm"), []byte("CurrentTurm"))
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	open := func() error {
		host, err := Open(c.configs[0])
		if err == nil {
			err = errors.Join(errors.New("opened"), host.Close())
		}
		return err
	}
	if err := open(); !errors.Is(err, ErrLogDamaged) || !strings.Contains(err.Error(), path) {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := open(); !errors.Is(err, ErrLogDamaged) || !strings.Contains(err.Error(), "found at") || !strings.Contains(err.Error(), path) {
		t.Fatalf("after the damage was found: %v", err)
	}
}

// The stable store is gone, and an empty one stands in its place.
func TestALogAheadOfTheStoredTermIsDamage(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.leader()
	toy := c.nodes[0].toy
	c.kill(0)
	if err := os.Remove(filepath.Join(c.configs[0].Dir, "stable.db")); err != nil {
		t.Fatal(err)
	}
	host := must(Open(c.configs[0]))
	defer host.Close()
	if _, err := host.Start(testShard, toy); !errors.Is(err, ErrLogDamaged) {
		t.Errorf("without the stable store: %v", err)
	}
}
