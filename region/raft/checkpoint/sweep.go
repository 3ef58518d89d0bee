package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
)

// kept is a cut with what a sweep needs to know about it.
type kept struct {
	key      string
	modified time.Time // by the store's clock
	parts    []Part
	damaged  error // why it can't be read: it is unknown what it needs
}

// expired lists the checkpoints that exceed the policy in number or age. cuts are ordered from old to new. The newest never
// expires.
func (p Policy) expired(now time.Time, cuts []kept) (list []kept) {
	for i, c := range cuts {
		newer := len(cuts) - 1 - i
		if newer > 0 && (newer >= p.Keep || now.Sub(c.modified) > p.MaxAge) {
			list = append(list, c)
		}
	}
	return list
}

// live says which manifests of a shard are needed.
type live struct {
	named  map[uint64]bool // those that a cut names
	newest uint64          // the highest number in a cut; manifests above it may be in the next cut
}

func (l *live) needs(number uint64) bool { return l.named[number] || number > l.newest }

// liveOf returns which manifests of a shard are needed, given the cuts that stay.
func liveOf(shard int, cuts []kept) live {
	l := live{named: map[uint64]bool{}}
	for _, c := range cuts {
		if shard < len(c.parts) {
			l.named[c.parts[shard].Number] = true
			l.newest = max(l.newest, c.parts[shard].Number)
		}
	}
	return l
}

// shardSweep is a finished sweep of a shard.
type shardSweep struct {
	live live
	at   time.Time
}

// sweepDue reports whether a shard is worth listing again. While the cuts name the same manifests, only age makes a table unneeded.
func (k *Keeper) sweepDue(shard int, l live) bool {
	last := k.sweeps[shard]
	return !maps.Equal(last.live.named, l.named) || k.swept.Sub(last.at) >= k.o.Grace
}

// sweep removes unneeded objects every SweepEvery: first the cuts that have expired, then manifests that no cut names, then
// old tables that no manifest names. Any failure ends the sweep, and nothing needed is ever removed.
func (k *Keeper) sweep(ctx context.Context) (err error) {
	if k.o.Now().Sub(k.swept) < k.o.SweepEvery {
		return nil
	}
	defer func() {
		if err != nil {
			k.o.Metrics.failures.WithLabelValues("sweep").Inc()
			k.o.Logger.Warn("unneeded objects could not be removed", "error", err)
			err = nil // the checkpoint itself succeeded
		}
	}()
	k.swept = k.o.Now()
	// The store's own clock says how old objects are: the cut of this round was just written, or read.
	stays, now, err := k.sweepCuts(ctx)
	if err != nil {
		return err
	}
	if k.last == nil || len(stays) == 0 {
		return nil
	}
	used := map[string]bool{}
	for shard := range k.o.Shards {
		l := liveOf(shard, stays)
		if !k.sweepDue(shard, l) {
			continue
		}
		if err := k.sweepShard(ctx, shard, l, now, used); err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
		k.sweeps[shard] = shardSweep{l, k.swept}
	}
	maps.DeleteFunc(k.tables, func(key string, _ []string) bool { return !used[key] })
	n, err := k.o.Store.Abandon(ctx, string(k.place)+"/", now.Add(-k.o.Grace))
	k.o.Metrics.removed.WithLabelValues("unfinished").Add(float64(n))
	return err
}

// sweepCuts removes the expired cuts and returns the others, including savepoints and cuts being restored, with the time by
// the store's clock.
func (k *Keeper) sweepCuts(ctx context.Context) (stays []kept, now time.Time, err error) {
	if now, err = k.storeTime(ctx); err != nil {
		return nil, now, err
	}
	points, err := k.cutsUnder(ctx, k.place.checkpoints())
	if err != nil {
		return nil, now, err
	}
	pinned, err := k.pinned(ctx, now)
	if err != nil {
		return nil, now, err
	}
	gone := k.o.Policy.expired(now, points)
	gone = slices.DeleteFunc(gone, func(c kept) bool { return pinned[c.key] })
	keys := lists.Map(gone, func(c kept) string { return c.key })
	if err := k.remove(ctx, "checkpoint", keys); err != nil {
		return nil, now, err
	}
	named, err := k.cutsUnder(ctx, k.place.savepoints())
	stays = slices.DeleteFunc(points, func(c kept) bool { return slices.Contains(keys, c.key) })
	stays = append(stays, named...)
	for _, c := range stays {
		if err == nil && c.damaged != nil {
			err = fmt.Errorf("%w: unused files can't be cleaned up, because it is not known which files this damaged checkpoint needs. The object store may keep growing until that checkpoint expires or, if it is a savepoint, until you run `watershed savepoint delete`", c.damaged)
		}
	}
	return stays, now, err
}

// storeTime returns the time by the store's clock: that of an object written just for this.
func (k *Keeper) storeTime(ctx context.Context) (time.Time, error) {
	key := string(k.place) + "/sweep.json"
	body := encode(struct {
		Version int       `json:"version"`
		At      time.Time `json:"at"`
	}{FormatVersion, k.o.Now().UTC()})
	if err := k.o.Store.Upload(ctx, key, strings.NewReader(string(body)), int64(len(body))); err != nil {
		return time.Time{}, err
	}
	info, err := k.o.Store.Stat(ctx, key)
	return info.Modified, err
}

// cutsUnder reads the cuts under a prefix, oldest first.
func (k *Keeper) cutsUnder(ctx context.Context, prefix string) (list []kept, err error) {
	err = k.o.Store.List(ctx, prefix, func(i objects.Info) bool {
		list = append(list, kept{key: i.Key, modified: i.Modified})
		return true
	})
	for i := range list {
		if err != nil {
			return nil, err
		}
		var c *Cut
		c, _, err = readCut(ctx, k.o.Store, list[i].key)
		switch {
		case err == nil:
			list[i].parts = c.Parts
		case errors.Is(err, ErrDamaged):
			list[i].damaged, err = err, nil // it expires like the others
		case errors.Is(err, objects.ErrNotFound):
			err = nil // removed in the meantime
		}
	}
	return list, err
}

// pinned returns the keys of cuts that restores of the last days began with.
func (k *Keeper) pinned(ctx context.Context, now time.Time) (map[string]bool, error) {
	const long = 7 * 24 * time.Hour
	keys := map[string]bool{}
	var pins []string
	err := k.o.Store.List(ctx, k.place.restores(), func(i objects.Info) bool {
		if now.Sub(i.Modified) < long {
			pins = append(pins, i.Key)
		}
		return true
	})
	for _, key := range pins {
		if err != nil {
			return nil, err
		}
		var body []byte
		if body, _, err = k.o.Store.Get(ctx, key, maxSmall); err == nil {
			var p pin
			err = decode(body, &p)
			keys[p.Cut] = true
		}
	}
	return keys, err
}

// sweepShard removes a shard's manifests that are not needed, then the tables that no remaining manifest names.
func (k *Keeper) sweepShard(ctx context.Context, shard int, l live, now time.Time, used map[string]bool) error {
	prefix := k.place.manifests(shard)
	var stays, gone []string
	highest := uint64(0)
	err := k.o.Store.List(ctx, prefix, func(i objects.Info) bool {
		n, ok := numberOf(i.Key, prefix)
		switch {
		case !ok: // another program's
		case l.needs(n):
			stays = append(stays, i.Key)
		default:
			gone = append(gone, i.Key)
		}
		highest = max(highest, n)
		return true
	})
	if err != nil {
		return err
	}
	// The next uploader builds on the newest manifest, even if no cut names it.
	gone = slices.DeleteFunc(gone, func(key string) bool {
		n, _ := numberOf(key, prefix)
		if n == highest {
			stays = append(stays, key)
		}
		return n == highest
	})
	if err := k.remove(ctx, "manifest", gone); err != nil {
		return err
	}
	named := map[string]bool{}
	for _, key := range stays {
		sums, err := k.tablesOf(ctx, key)
		if err != nil {
			return err
		}
		used[key] = true
		for _, s := range sums {
			named[s] = true
		}
	}
	var old []string
	tables := k.place.tables(shard)
	err = k.o.Store.List(ctx, tables, func(i objects.Info) bool {
		if sum := strings.TrimPrefix(i.Key, tables); !named[sum] && now.Sub(i.Modified) > k.o.Grace {
			old = append(old, i.Key)
		}
		return true
	})
	if err != nil {
		return err
	}
	return k.remove(ctx, "table", old)
}

// tablesOf returns the checksums of a manifest's tables. A damaged manifest ends the sweep.
func (k *Keeper) tablesOf(ctx context.Context, key string) ([]string, error) {
	if sums, ok := k.tables[key]; ok {
		return sums, nil
	}
	m, _, err := readManifest(ctx, k.o.Store, key)
	if err != nil {
		return nil, err
	}
	sums := lists.Map(m.tables(), func(f File) string { return f.SHA256 })
	k.tables[key] = sums
	return sums, nil
}

func (k *Keeper) remove(ctx context.Context, what string, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	if err := k.o.Store.Delete(ctx, keys); err != nil {
		return err
	}
	k.o.Metrics.removed.WithLabelValues(what).Add(float64(len(keys)))
	return nil
}
