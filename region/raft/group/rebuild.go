package group

import (
	"encoding/binary"
	"fmt"
	"os"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// To rebuild a replica, the node drops everything that it holds of the group, except term and vote, and takes it from the leader. It
// has then forgotten entries that it once acknowledged, and on which the group may rely. So it is fenced until its log is as long as it
// was: it neither gives votes nor asks for them, and nobody is elected who lacks entries that only this node and a dead leader had.

// keyRebuild is where the stable store keeps how a rebuilding stands: one byte of rebuildStage, then the last index that
// the log had, big-endian.
var keyRebuild = []byte("Rebuild")

type rebuildStage byte

const (
	rebuildNone       rebuildStage = iota
	rebuildDropping                // what there is goes; after a crash all of it goes again
	rebuildCatchingUp              // it comes from the leader
)

func readRebuild(s *store.ShardStable) (stage rebuildStage, last uint64, err error) {
	value, err := s.Get(keyRebuild)
	switch {
	case err != nil:
		return 0, 0, fmt.Errorf("read the progress of a replica rebuild: %w", err)
	case len(value) == 0:
		return rebuildNone, 0, nil
	case len(value) != 9 || value[0] > byte(rebuildCatchingUp):
		return 0, 0, fmt.Errorf("%w: rebuilding record %x", ErrCorrupt, value)
	}
	return rebuildStage(value[0]), binary.BigEndian.Uint64(value[1:]), nil
}

func writeRebuild(s *store.ShardStable, stage rebuildStage, last uint64) error {
	return s.Set(keyRebuild, binary.BigEndian.AppendUint64([]byte{byte(stage)}, last))
}

// Rebuild drops what this node holds of a shard whose group does not run here, with drop, which removes the machine's
// state: the next Start takes all of it from the leader. After a crash or an error in between, ResumeRebuild continues.
func (h *Host) Rebuild(shard uint32, drop func() error) error {
	if h.Group(shard) != nil {
		return fmt.Errorf("internal error: can't rebuild the replica of shard %d: its Raft group is running on this node, and must be stopped first", shard)
	}
	if len(h.addresses.Others(h.cfg.NodeID)) == 0 {
		return fmt.Errorf("rebuild shard %d: %w", shard, ErrAlone)
	}
	log, err := h.logs.Shard(shard)
	if err != nil {
		return err
	}
	stable := h.stable.Shard(shard)
	_, before, err := readRebuild(stable)
	if err != nil {
		return err
	}
	term, err := stable.CurrentTerm()
	if err == nil {
		err = stable.SetUint64(keyFenceTerm, term)
	}
	if err != nil {
		return err
	}
	last, _ := log.LastIndex()
	if err := writeRebuild(stable, rebuildDropping, max(before, last, snapshot.HighestIndex(h.groupDir(shard)))); err != nil {
		return err
	}
	return h.ResumeRebuild(shard, drop)
}

// ResumeRebuild finishes a Rebuild that was cut short, if there is one. It is to be called before the machine is opened.
func (h *Host) ResumeRebuild(shard uint32, drop func() error) error {
	stable := h.stable.Shard(shard)
	stage, last, err := readRebuild(stable)
	if err != nil || stage != rebuildDropping {
		return err
	}
	log, err := h.logs.Shard(shard)
	if err != nil {
		return err
	}
	if err := drop(); err != nil {
		return fmt.Errorf("rebuild shard %d: %w", shard, err)
	}
	low, _ := log.FirstIndex()
	high, _ := log.LastIndex()
	if err := log.DeleteRange(low, high); err != nil {
		return err
	}
	if err := os.RemoveAll(h.groupDir(shard)); err != nil {
		return fmt.Errorf("rebuild shard %d: %w", shard, err)
	}
	return writeRebuild(stable, rebuildCatchingUp, last)
}
