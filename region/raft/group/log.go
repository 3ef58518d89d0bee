package group

import (
	"cmp"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// LogStore holds the Raft logs of all groups of a node.
type LogStore = store.LogStore

// LogStoreConfig says how to open a LogStore.
type LogStoreConfig struct {
	FS      vfs.FS        // default: the disk
	Logger  hclog.Logger  // default: none
	Timeout time.Duration // how long a call may take; see Config.StoreTimeout (default 10 s)
	Fatal   func(error)   // see Config.Fatal; required
}

// OpenLogStore opens or creates the log store in dir, without a Host.
func OpenLogStore(dir string, cfg LogStoreConfig) (*LogStore, error) {
	cfg.Logger = cmp.Or(cfg.Logger, hclog.NewNullLogger())
	or(&cfg.Timeout, 10*time.Second)
	return store.OpenLogStore(dir, cfg.FS, 0, cfg.Logger, store.NewWatchdog(cfg.Timeout, cfg.Timeout, cfg.Fatal))
}
