package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/migrate"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/shard"
)

// wholeFolder holds the shards of a checkpoint until they are split. It lies beside their parts.
const wholeFolder = "whole"

// origin returns where a restore finds its checkpoint, whose that is, and how many shards it makes of each.
func origin(c config.Config) (from config.Checkpoints, scope checkpoint.Scope, parts int) {
	from, scope, parts = c.Checkpoints, ScopeOf(c), max(c.Checkpoints.Split, 1)
	if parts > 1 {
		from.URL, scope.Shards, scope.Split = from.From, c.Shards/parts, parts
	}
	return from, scope, parts
}

// checkSplitOnce refuses a split into a prefix that has checkpoints of an earlier member. Those are newer than the one to split, and
// checkpoints.split has stayed in the file.
func checkSplitOnce(ctx context.Context, c config.Config) error {
	member, err := lastWriter(ctx, c)
	if self, _ := c.Member(c.Region); err != nil || member == 0 || member >= self.Member {
		return err
	}
	return fmt.Errorf("a restore with more shards needs an unused prefix in `checkpoints.url`: name a new prefix. Region %s has already written checkpoints under this one, with `member: %d`. "+
		"To restore one of the existing checkpoints instead, remove `checkpoints.split` and `checkpoints.from`", c.Region, member)
}

// fetchSplit is checkpoint.Fetch for a deployment that has so many parts of each shard. Every node splits all shards by itself, and gets the
// same rows.
func fetchSplit(ctx context.Context, store objects.Store, plan *checkpoint.Plan, dir string, parts int, logger hclog.Logger) error {
	whole := filepath.Join(dir, wholeFolder)
	if err := checkpoint.Fetch(ctx, store, plan, whole, logger); err != nil {
		return err
	}
	for i, p := range plan.Cut.Parts {
		if err := ctx.Err(); err != nil {
			return err
		}
		from := filepath.Join(whole, checkpoint.ShardDir(i))
		if p.Index > 0 { // else it has applied nothing, and its parts begin with nothing
			_, err := migrate.Checkpoint(ctx, from, logger.With("shard", i))
			if err == nil {
				err = splitShard(from, dir, i*parts, parts, len(plan.Cut.Parts)*parts)
			}
			if err != nil {
				return fmt.Errorf("shard %d of checkpoint %d: %w", i, plan.Cut.ID, err)
			}
		}
		if err := os.RemoveAll(from); err != nil {
			return err
		}
		logger.Info("a shard was split", "shard", i, "of", len(plan.Cut.Parts), "parts", parts)
	}
	return os.RemoveAll(whole)
}

// splitShard writes the parts of the checkpoint in from into folders below dir, as the shards from first on.
func splitShard(from, dir string, first, parts, shards int) error {
	var into []string
	for part := range parts {
		into = append(into, filepath.Join(dir, checkpoint.ShardDir(first+part)))
		if err := os.RemoveAll(into[part]); err != nil {
			return err
		}
	}
	err := keyspace.ReadCheckpoint(vfs.Default, from, func(v *keyspace.View) error {
		split, err := shard.NewSplit(v, parts)
		if err != nil {
			return err
		}
		return v.Divide(vfs.Default, into, split)
	})
	if errors.Is(err, shard.ErrUnsplittable) {
		return fmt.Errorf("%w. To restore with more shards, remove that cause in the original deployment, and make another savepoint there. Then raise the region's `member` setting by one, and restore the new savepoint", err)
	}
	for part := 0; part < parts && err == nil; part++ {
		err = keyspace.ReadCheckpoint(vfs.Default, into[part], func(v *keyspace.View) error {
			return shard.CheckStored(v, keyspace.ShardID(first+part), shards)
		})
	}
	return err
}
