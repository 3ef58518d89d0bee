package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/clock"
)

// ErrLogDamaged says that the node's Raft log, which all its groups share, is not what was written: the node may have
// forgotten what it acknowledged, and must not vote under its name any more.
var ErrLogDamaged = errors.New("the node's Raft log is damaged: don't delete the data directory, and follow docs/runbook.md#the-raft-log-is-damaged")

// damagedFile in a node's Raft folder says that its log or its stable store was found damaged. The node may not read the damaged block
// again for long. Without the file its next start would succeed, and it would vote though it has forgotten something.
const (
	damagedFile    = "DAMAGED"
	damagedVersion = 1
	damagedWithin  = time.Second // to write it, when the process is about to exit
	maxDamaged     = 64 << 10    // of the file, in bytes
)

type damageNote struct {
	Version int       `json:"version"`
	Time    time.Time `json:"time"`
	What    string    `json:"what"`
}

// CheckDamaged fails with ErrLogDamaged where a folder is marked. A file that can't be read counts too.
func CheckDamaged(dir string) error {
	path := filepath.Join(dir, damagedFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var m damageNote
	if err != nil || len(b) > maxDamaged || json.Unmarshal(b, &m) != nil || m.Version != damagedVersion {
		return fmt.Errorf("%w: the marker file %s shows that the damage was found earlier, but the details in that file can't be read", ErrLogDamaged, path)
	}
	return fmt.Errorf("%w: found at %s: %s", ErrLogDamaged, m.Time.Format(time.RFC3339), m.What)
}

// MarkDamage marks a folder if err is ErrLogDamaged and the folder isn't marked yet. It waits for the disk no longer than damagedWithin:
// the caller is about to end the process.
func MarkDamage(dir string, err error) {
	path := filepath.Join(dir, damagedFile)
	if !errors.Is(err, ErrLogDamaged) {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		what := strings.ReplaceAll(err.Error(), ErrLogDamaged.Error()+": ", "")
		b, err := json.Marshal(damageNote{damagedVersion, time.Now().UTC(), what})
		if err != nil {
			return
		}
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return // it is marked, or the disk accepts no writes
		}
		_, err = f.Write(append(b, '\n'))
		if errors.Join(err, f.Sync(), f.Close()) == nil {
			_ = SyncDir(vfs.Default, dir) // nobody is left to be told
		}
	}()
	clock.SleepUnless(done, damagedWithin)
}
