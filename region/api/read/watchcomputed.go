package read

import (
	"cmp"
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// listen makes the broadcast hear of the replica's changes, until stop is called.
func (f *broadcast) listen() (stop func()) {
	if !f.computed {
		return f.replica.Observe(f.observe)
	}
	_ = f.openTap() // the first flush tries again, and tells the watchers
	return func() {
		if f.tap != nil {
			_ = f.tap.Close() // no watcher is left to tell
		}
	}
}

// openTap makes the broadcast follow a select that is not stored. No slot tells of its rows, so the replica compares views for it.
func (f *broadcast) openTap() error {
	snap, err := f.replica.Snapshot()
	if err != nil {
		return err
	}
	f.tap = snap.Tap(f.generation)
	return snap.Close()
}

// tappedRows is changedRows for such a select.
func (f *broadcast) tappedRows(ctx context.Context) (t *changes, err error) {
	if f.tap == nil { // its watchers have missed changes, and later ones won't
		return nil, cmp.Or(f.openTap(), errMissedRetractions)
	}
	news, err := f.tap.Look()
	if err != nil { // the replica is being rebuilt
		f.tap = nil
		return nil, errMissedRetractions
	}
	if news == nil { // its changes wait for the end of the step
		return nil, nil
	}
	defer func() { err = errors.Join(err, news.Close()) }()
	g := news.Generation(f.generation).Stage(f.stage)
	if f.endOutdated(news.State, g); g == nil {
		return nil, status.Error(codes.NotFound, "the job was deleted")
	}
	f.failWithheld(g)
	defer f.lend(news.Snapshot)
	c := f.newCollector(ctx, news.Snapshot, g)
	err = news.Changed(g, f.watermark, func(r *rows.Row) error {
		r = r.Clone()
		revise(r, news.Snapshot, g)
		return c.add(r, r.Hidden)
	})
	f.watermark = g.Watermark
	missed := errors.Is(err, shard.ErrMissed)
	switch {
	case missed && (g.Spec.Virtual != nil || g.Spec.Computed.Vanishes || news.MetSeal(g.Generation)):
		return nil, errMissedRetractions
	case missed:
		f.each(func(w *watch) { w.rescanAll() })
		return nil, nil
	case err != nil:
		return nil, err
	}
	return c.part, nil
}
