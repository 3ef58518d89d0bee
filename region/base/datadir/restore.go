package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// LineageFile says which history of the region the data belongs to.
const LineageFile = "lineage.json"

// Names in a data folder that is being restored.
const (
	restoreFile   = "restore.json" // which checkpoint, and how far that is; removed when the shards have it
	restoreTemp   = "restore.json.new"
	RestoreFolder = "restore" // the shards' checkpoints, until the shards have them
)

// Restore is the record of a restore that has not ended.
type Restore struct {
	Version int      `json:"version"`
	Which   string   `json:"which"`             // as it was asked for
	Cut     uint64   `json:"cut,omitempty"`     // the cut it resolved to, once all of it is downloaded
	Indexes []uint64 `json:"indexes,omitempty"` // of each shard
}

// ReadRestore returns nil for a folder that is not being restored.
func ReadRestore(dir string) (*Restore, error) {
	b, err := os.ReadFile(filepath.Join(dir, restoreFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	r := new(Restore)
	if err := json.Unmarshal(b, r); err != nil || r.Version < 1 {
		return nil, fmt.Errorf("%w: %s", ErrDamaged, restoreFile)
	}
	if r.Version > 1 {
		return nil, fmt.Errorf("%w: %s has format %d, and this build supports up to 1. Start the node with the newer version", ErrNewer, restoreFile, r.Version)
	}
	return r, nil
}

// Write stores the record in a data folder.
func (r Restore) Write(dir string) error { return WriteJSON(dir, restoreTemp, restoreFile, r) }

// AbandonRestore clears the identity of a folder whose restore began but reached no shard.
func AbandonRestore(dir string) error {
	for _, name := range [...]string{LineageFile, identityFile, restoreFile} { // without an identity the mark decides nothing
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// EndRestore deletes the fetched checkpoints and the record of the restore.
func EndRestore(dir string) error {
	if err := os.RemoveAll(filepath.Join(dir, RestoreFolder)); err != nil {
		return err
	}
	return os.Remove(filepath.Join(dir, restoreFile)) // last: without it nobody would look for the folder
}
