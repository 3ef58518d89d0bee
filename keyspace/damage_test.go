package keyspace

import (
	"fmt"
	"io/fs"
	"syscall"
	"testing"
)

// A replica that is damaged stays out until it is rebuilt, and a region of one node has nothing to rebuild it from.
func TestADiskThatFailsToWriteAtAStartIsNoDamage(t *testing.T) {
	for op, want := range map[string]bool{"read": true, "write": false, "sync": false} {
		err := fmt.Errorf("open database: %w", &fs.PathError{Op: op, Path: "MANIFEST", Err: syscall.EIO})
		if got := IsDamage(openDamage("data", err)); got != want {
			t.Errorf("a failed %s: damage is %t", op, got)
		}
	}
}
