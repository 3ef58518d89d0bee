package replicaset

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/datadir"
)

// goneSuffix ends the names of replicas' folders that are being deleted.
const goneSuffix = ".gone"

// Drop closes a replica and deletes its data. The folder is renamed first, so after a crash in between, the rest is
// deleted at the next start, and a half-deleted replica is never opened.
func (s *Set) Drop(id int) error {
	r := s.o.Local.Get(keyspace.ShardID(id))
	s.o.Local.Set(keyspace.ShardID(id), nil)
	s.o.Detach(keyspace.ShardID(id))
	if err := r.Close(); err != nil {
		return err
	}
	if err := os.Rename(datadir.Shard(s.o.Config.Data, id), datadir.Shard(s.o.Config.Data, id)+goneSuffix); err != nil {
		return fmt.Errorf("drop shard %d: %w", id, err)
	}
	if err := durable.SyncFolder(filepath.Dir(datadir.Shard(s.o.Config.Data, id))); err != nil {
		return err
	}
	return s.deleteDropped(id)
}

func (s *Set) deleteDropped(id int) error {
	if err := s.o.Host.Drop(uint32(id)); err != nil {
		return err
	}
	if err := os.RemoveAll(datadir.Shard(s.o.Config.Data, id) + goneSuffix); err != nil {
		return fmt.Errorf("drop shard %d: %w", id, err)
	}
	return nil
}

// finishDrops deletes what a crash has left of replicas that were being deleted.
func (s *Set) finishDrops() error {
	entries, err := os.ReadDir(filepath.Join(s.o.Config.Data, datadir.ShardsFolder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	for _, e := range entries {
		name, gone := strings.CutSuffix(e.Name(), goneSuffix)
		if id, err := strconv.Atoi(name); gone && err == nil {
			if err := s.deleteDropped(id); err != nil {
				return err
			}
		}
	}
	return nil
}
