package admission

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
)

// seed gives the shards the checkpoints that Restore has fetched. No group runs yet.
func (n *Node) seed() error {
	c := n.o.Config
	mark, err := datadir.ReadRestore(c.Data)
	if err != nil || mark == nil {
		return datadir.Wrap(c.Data, err)
	}
	if mark.Cut == 0 || len(mark.Indexes) != c.Shards {
		return fmt.Errorf("data directory %s: the restore of checkpoint %s did not finish, so the node can't start: run the restore again", c.Data, mark.Which)
	}
	for i, index := range mark.Indexes {
		if !n.firstTable.Holds(c.Node, i) {
			continue
		}
		if err := n.host.Seed(uint32(i), filepath.Join(c.Data, datadir.RestoreFolder, checkpoint.ShardDir(i)), index, firstConfiguration(n.firstTable, i)); err != nil {
			return fmt.Errorf("restore: %w", err)
		}
	}
	return nil
}

// endRestore forgets the restore: every shard has its state.
func (n *Node) endRestore() error {
	dir := n.o.Config.Data
	mark, err := datadir.ReadRestore(dir)
	if err != nil {
		return datadir.Wrap(dir, err)
	}
	if mark == nil { // leftovers of a standby that was not needed
		return datadir.Wrap(dir, os.RemoveAll(filepath.Join(dir, datadir.RestoreFolder)))
	}
	if err := datadir.EndRestore(dir); err != nil {
		return datadir.Wrap(dir, err)
	}
	n.o.Logger.Info("restored", "checkpoint", mark.Cut)
	return nil
}
