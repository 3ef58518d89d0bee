package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/migrate"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/shard"
)

// ErrNotEmpty says that a node that is to be restored has data.
var ErrNotEmpty = errors.New("already contains data")

// Restore fetches and verifies the checkpoint that checkpoints.restore names, into the node's data folder; Open then gives
// it to the shards. It leaves a folder with data alone, and returns ErrNotEmpty. It resumes an interrupted restore. Under a
// new member number it starts over with the checkpoint named then, and reuses identical files that were already fetched. It
// succeeds if there is nothing to restore. Errors are one line and say what to do.
func Restore(ctx context.Context, c config.Config, logger hclog.Logger) error {
	if err := restore(ctx, c, logger); err != nil {
		return err
	}
	return datadir.Wrap(c.Data, convertFetched(ctx, c.Data, logger))
}

// convertFetched converts the checkpoints of a restore, if this build can't run them. An earlier build may have fetched them.
func convertFetched(ctx context.Context, data string, logger hclog.Logger) (err error) {
	mark, err := datadir.ReadRestore(data)
	if err != nil || mark == nil || mark.Cut == 0 {
		return err
	}
	if _, err := os.Stat(filepath.Join(data, datadir.RaftFolder)); err == nil { // the shards may have them already
		return nil
	}
	lock, err := datadir.Lock(data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	for i := range mark.Indexes {
		if mark.Indexes[i] == 0 {
			continue
		}
		mark.Indexes[i], err = migrate.Checkpoint(ctx, filepath.Join(data, datadir.RestoreFolder, checkpoint.ShardDir(i)), logger.With("shard", i))
		if err != nil {
			return fmt.Errorf("shard %d of checkpoint %d: %w", i, mark.Cut, err)
		}
	}
	return mark.Write(data)
}

func restore(ctx context.Context, c config.Config, logger hclog.Logger) error {
	if err := c.Validate(); err != nil {
		return err
	}
	found, err := datadir.ReadIdentity(c.Data)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return datadir.Wrap(c.Data, err)
	}
	marked, err := datadir.ReadRestore(c.Data)
	if err != nil {
		return datadir.Wrap(c.Data, err)
	}
	which := c.Checkpoints.Restore
	if marked == nil {
		if which == "" {
			return nil
		}
		if found != nil {
			return fmt.Errorf("data directory %s %w: nothing was restored into it", c.Data, ErrNotEmpty)
		}
		return startRestore(ctx, c, which, logger)
	}
	anew := found == nil
	if found != nil {
		if anew, err = renumbered(found, c, marked); err != nil {
			return datadir.Wrap(c.Data, err)
		}
	}
	switch {
	case !anew && marked.Cut > 0 && isFetched(marked, which):
		return nil
	case c.Checkpoints.URL == "":
		return errors.New("this node has an unfinished restore, but its configuration lacks checkpoints.url: set it to finish the restore")
	case anew:
		return startRestore(ctx, c, cmp.Or(which, marked.Which), logger)
	}
	return fetch(ctx, c, cmp.Or(which, marked.Which), logger)
}

// isFetched reports whether a checkpoint that was fetched is the one that is asked for; "" asks for none.
func isFetched(r *datadir.Restore, which string) bool {
	return which == "" || which == checkpoint.Latest || which == r.Which || which == strconv.FormatUint(r.Cut, 10)
}

// renumbered reports whether the region has been given a new member number since a restore into this folder began, so that the
// restore starts over. Nothing that only this folder has is lost by that.
func renumbered(id *datadir.Identity, c config.Config, marked *datadir.Restore) (anew bool, err error) {
	was := *id
	was.Regions = slices.Clone(id.Regions)
	self, _ := c.Member(c.Region)
	before := self.Member
	for i, m := range was.Regions {
		if m.Name == c.Region {
			before = m.Member
			was.Regions[i].Member = self.Member
		}
	}
	if err := was.Check(c); err != nil {
		return false, err
	}
	if before == self.Member {
		return false, nil
	}
	if c.Checkpoints.Restore == "" {
		return false, fmt.Errorf("the data directory contains an unfinished restore of checkpoint %s. The restore can't continue, because the region's `member` setting has changed from %d to %d. To start over, name the checkpoint "+
			"to restore in checkpoints.restore", marked.Which, before, self.Member)
	}
	if _, err := os.Stat(filepath.Join(c.Data, datadir.RaftFolder)); err == nil {
		return false, fmt.Errorf("%w: the directory was restored with `member: %d` from checkpoint %s. To restore again with the region's new `member` setting, use an empty directory", ErrNotEmpty, before, marked.Which)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, nil
}

// startRestore is fetch for a node that holds nothing of the region as it is numbered. Where the region's other nodes serve, it does nothing but
// clear the folder of an earlier restore.
func startRestore(ctx context.Context, c config.Config, which string, logger hclog.Logger) error {
	guard, err := access.OfNode(c, logger.Named("access"))
	if err != nil {
		return err
	}
	defer guard.Close()
	if node := servingNode(ctx, c, guard); node != "" {
		logger.Warn("the region serves: this node gets what it holds, and not a checkpoint", "answered", node)
		return datadir.Wrap(c.Data, datadir.AbandonRestore(c.Data))
	}
	if err := checkRestore(ctx, c); errors.Is(err, ErrNoRestore) {
		return errors.Join(err, datadir.Wrap(c.Data, datadir.AbandonRestore(c.Data)))
	} else if err != nil {
		return err
	}
	if c.Checkpoints.Split > 1 {
		if err := checkSplitOnce(ctx, c); err != nil {
			return err
		}
	}
	if c.Checkpoints.Alone {
		if err := CheckAlone(ctx, c, guard); err != nil {
			return err
		}
	}
	return fetch(ctx, c, which, logger)
}

// fetch marks the folder, makes it the node's, and fills it.
func fetch(ctx context.Context, c config.Config, which string, logger hclog.Logger) (err error) {
	from, scope, parts := origin(c)
	store, location, err := OpenStore(from)
	if err != nil {
		return err
	}
	defer store.Close()
	// The choice of a checkpoint is final, so don't make it while another process has the folder.
	if _, err := os.Stat(c.Data); err == nil {
		lock, err := datadir.Lock(c.Data)
		if err != nil {
			return datadir.Wrap(c.Data, err)
		}
		if err := lock.Close(); err != nil {
			return datadir.Wrap(c.Data, err)
		}
	}
	plan, err := checkpoint.Choose(ctx, store, &scope, which)
	if errors.Is(err, checkpoint.ErrForeign) && parts > 1 {
		return fmt.Errorf("restore %s from %s, to split %d shards into %d: %w", which, location, scope.Shards, c.Shards, err)
	}
	if err != nil {
		return fmt.Errorf("restore %s from %s: %w", which, location, err)
	}
	// The mark is there before the identity: a folder with an identity and no mark is not to be restored.
	mark := datadir.Restore{Version: 1, Which: which}
	if err := os.MkdirAll(c.Data, 0o700); err != nil {
		return datadir.Wrap(c.Data, err)
	}
	if err := mark.Write(c.Data); err != nil {
		return datadir.Wrap(c.Data, err)
	}
	if found, err := datadir.ReadIdentity(c.Data); err != nil {
		return datadir.Wrap(c.Data, err)
	} else if found != nil { // it may name the region by an earlier number
		if err := datadir.WriteIdentity(c); err != nil {
			return datadir.Wrap(c.Data, err)
		}
	}
	lock, err := datadir.Open(c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	logger.Info("restoring", "checkpoint", plan.Cut.ID, "savepoint", plan.Cut.Name, "of", plan.Cut.At, "member", plan.Cut.Member,
		"bytes", plan.Cut.Bytes(), "from", location.String())
	dir := filepath.Join(c.Data, datadir.RestoreFolder)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return datadir.Wrap(c.Data, err)
	}
	if parts > 1 {
		err = fetchSplit(ctx, store, plan, dir, parts, logger)
	} else {
		err = checkpoint.Fetch(ctx, store, plan, dir, logger)
	}
	if err != nil {
		return fmt.Errorf("restore from %s: %w", location, err)
	}
	lineage, err := checkpoint.OpenLineage(filepath.Join(c.Data, datadir.LineageFile))
	if err == nil {
		err = lineage.Adopt(plan.Lineage)
	}
	if err != nil {
		return err
	}
	mark.Cut = plan.Cut.ID
	for _, p := range plan.Cut.Parts {
		mark.Indexes = append(mark.Indexes, slices.Repeat([]uint64{p.Index}, parts)...)
	}
	return datadir.Wrap(c.Data, mark.Write(c.Data))
}

// Replace is Restore into a folder that holds data. The data is moved aside, unless there is nothing to replace it with.
func Replace(ctx context.Context, c config.Config, logger hclog.Logger) error {
	aside, err := moveAside(c, time.Now())
	if err != nil {
		return err
	}
	err = Restore(ctx, c, logger)
	if errors.Is(err, shard.ErrUnsplittable) { // the old deployment has to run again
		err = errors.Join(err, os.RemoveAll(c.Data))
	}
	if _, begun := os.Stat(c.Data); err != nil && errors.Is(begun, fs.ErrNotExist) {
		return errors.Join(err, datadir.Wrap(c.Data, os.Rename(aside, c.Data)))
	}
	logger.Info("the previous data is kept", "as", aside)
	return err
}

// moveAside renames a node's data folder, and returns its new name.
func moveAside(c config.Config, now time.Time) (string, error) {
	if found, err := datadir.ReadIdentity(c.Data); err == nil && found != nil {
		lock, err := datadir.Lock(c.Data)
		if err != nil {
			return "", datadir.Wrap(c.Data, err)
		}
		defer lock.Close()
	}
	aside := strings.TrimSuffix(c.Data, "/") + ".before-restore-" + now.UTC().Format("20060102T150405Z")
	if err := os.Rename(c.Data, aside); err != nil {
		return "", datadir.Wrap(c.Data, err)
	}
	return aside, nil
}
