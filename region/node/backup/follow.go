package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
)

// Follow keeps the region's newest checkpoint in the folder of a stopped node until ctx ends, so that Restore has little
// left to fetch. told, if set, is called with each completely fetched checkpoint. Failures are retried, and logged once a
// minute.
func Follow(ctx context.Context, c config.Config, logger hclog.Logger, told func(id uint64)) (err error) {
	if err := c.Validate(); err != nil {
		return err
	}
	if c.Checkpoints.URL == "" {
		return errors.New("`watershed checkpoint follow` needs the location of the checkpoints: set `checkpoints.url` in the node's configuration")
	}
	dir := filepath.Join(c.Data, datadir.RestoreFolder)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return datadir.Wrap(c.Data, err)
	}
	found, err := datadir.ReadIdentity(c.Data)
	if err != nil {
		return datadir.Wrap(c.Data, err)
	}
	if found != nil {
		return fmt.Errorf("data directory %s %w: `watershed checkpoint follow` needs an empty directory", c.Data, ErrNotEmpty)
	}
	lock, err := datadir.Lock(c.Data)
	if err != nil {
		return datadir.Wrap(c.Data, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	store, location, err := OpenStore(c.Checkpoints)
	if err != nil {
		return err
	}
	defer store.Close()
	logger.Info("following checkpoints", "in", location.String(), "into", dir)
	return follow(ctx, checkpoint.NewFollower(store, ScopeOf(c), dir, logger), c.Checkpoints.Interval.D(), logger, told)
}

func follow(ctx context.Context, f *checkpoint.Follower, every time.Duration, logger hclog.Logger, told func(id uint64)) error {
	var logged clock.LogLimiter
	last := uint64(0)
	for range clock.Rounds(ctx, every) {
		cut, err := f.Step(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && logged.Due(""):
			logger.Warn("the newest checkpoint can't be followed", "error", err)
		case err == nil && cut.ID != last:
			last = cut.ID
			logger.Info("a checkpoint is here", "id", cut.ID, "of", cut.At, "bytes", cut.Bytes())
			if told != nil {
				told(cut.ID)
			}
		}
	}
	return nil
}
