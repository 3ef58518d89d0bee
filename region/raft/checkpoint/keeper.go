package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/objects"
)

// ErrNode says that a node did not answer.
var ErrNode = errors.New("the node that uploads the shard's checkpoint does not respond (the upload is retried)")

// Nodes reaches the uploaders on a region's nodes.
type Nodes interface {
	// Upload makes a node upload a shard. It fails with ErrNode if the node can't be reached, and with ErrBehind and
	// ErrDeposed like Uploader.Upload.
	Upload(ctx context.Context, node string, o Order) (Part, error)
	// Acknowledged returns an index that is not below any command of a shard that was acknowledged before the call.
	Acknowledged(ctx context.Context, shard int) (uint64, error)
	// Vouch reports whether a node belongs to a lineage. It returns false if the node can't be reached.
	Vouch(ctx context.Context, node, lineage string) bool
}

// KeeperOptions configures a Keeper.
type KeeperOptions struct {
	Scope
	Policy
	Store    objects.Store
	Nodes    Nodes
	Lineage  *Lineage
	Metrics  *Metrics
	Logger   hclog.Logger
	Interval time.Duration // between checkpoints
	// Holders lists the nodes that hold a shard, at least one (default: all nodes hold every shard).
	Holders func(shard int) []string
	// Present lists the region's current nodes (default: those of the scope).
	Present func() []string
	// HandOver is how long a shard's uploader may be away or behind before another node replaces it (default 4 intervals, but
	// at least a minute).
	HandOver time.Duration
	// SweepEvery is how often unneeded objects are removed (default 5 min).
	SweepEvery time.Duration
	Now        func() time.Time // default: the system's
}

// Policy says what is kept.
type Policy struct {
	Keep   int           // how many checkpoints are kept
	MaxAge time.Duration // how old a checkpoint may get; the newest is kept forever
	Grace  time.Duration // how long a table is kept that no manifest names
}

// Keeper makes a region's checkpoints. It runs on the leader of shard 0; two at once do no harm. It is safe for concurrent
// use.
type Keeper struct {
	o       KeeperOptions
	place   keyLayout
	failure atomic.Pointer[error] // the outcome of the last round; nil before the first

	mu      sync.Mutex // held during a round
	note    *uploaders // nil if it has to be read
	tag     objects.Tag
	last    *Cut              // the newest; nil if there is none
	away    map[int]time.Time // since when a shard's uploader has been away or behind
	deposed map[int]bool      // shards whose manifests have a later term than the note
	lineage string
	swept   time.Time
	tables  map[string][]string // of manifests, by key; each is read once
	sweeps  map[int]shardSweep  // the last one of each shard
	logged  time.Time
}

const (
	leastHandOver = time.Minute
	defaultSweep  = 5 * time.Minute
	// uploadsAtOnce is how many shards are uploaded at the same time.
	uploadsAtOnce = 4
)

// NewKeeper returns a Keeper that is not running.
func NewKeeper(o KeeperOptions) *Keeper {
	o.HandOver = cmp.Or(o.HandOver, max(4*o.Interval, leastHandOver))
	o.SweepEvery = cmp.Or(o.SweepEvery, defaultSweep)
	o.Grace = cmp.Or(o.Grace, DefaultGrace)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Present == nil {
		o.Present = func() []string { return o.Scope.Nodes }
	}
	if o.Holders == nil {
		o.Holders = func(int) []string { return o.Scope.Nodes }
	}
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	o.Metrics = cmp.Or(o.Metrics, NewMetrics())
	o.Metrics.interval.Set(o.Interval.Seconds())
	return &Keeper{o: o, place: keyLayout(o.Region)}
}

// Run makes a checkpoint every interval until ctx ends. Failures are counted, and logged at most once a minute.
func (k *Keeper) Run(ctx context.Context) {
	k.failure.Store(nil)
	k.forget()
	k.observeNewest(ctx)
	for range clock.Ticks(ctx, k.o.Interval) {
		_, err := k.round(ctx, false)
		if ctx.Err() == nil {
			k.logFailure(err)
		}
	}
}

// lookWithin bounds a read of the newest cut that only serves the metrics.
const lookWithin = 30 * time.Second

// observeNewest updates the metrics with the newest cut, which another keeper may have made. If it fails, the next round reports why.
func (k *Keeper) observeNewest(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	id, err := newest(ctx, k.o.Store, k.place.checkpoints())
	if err != nil || id == 0 {
		return
	}
	if cut, _, err := readCut(ctx, k.o.Store, k.place.checkpoint(id)); err == nil {
		k.o.Metrics.setNewest(cut.At)
	}
}

// Try returns why the last checkpoint has failed, or why the newest one can't be read.
func (k *Keeper) Try(ctx context.Context) error {
	if err := k.failure.Load(); err != nil && *err != nil {
		return *err
	}
	id, err := newest(ctx, k.o.Store, k.place.checkpoints())
	if err != nil || id == 0 {
		return err
	}
	_, _, err = readCut(ctx, k.o.Store, k.place.checkpoint(id))
	return err
}

// forget makes the next round read everything again.
func (k *Keeper) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.forgetLocked()
}

func (k *Keeper) forgetLocked() {
	k.note, k.last, k.lineage = nil, nil, ""
	k.away, k.deposed, k.tables = map[int]time.Time{}, map[int]bool{}, map[string][]string{}
	k.sweeps = map[int]shardSweep{}
}

// logFailure logs a failure, unless one was logged within the last minute.
func (k *Keeper) logFailure(err error) {
	if err == nil {
		return
	}
	k.mu.Lock()
	due := k.o.Now().Sub(k.logged) >= time.Minute
	if due {
		k.logged = k.o.Now()
	}
	k.mu.Unlock()
	if due {
		k.o.Logger.Warn("no checkpoint could be made", "error", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
}

// Checkpoint makes a checkpoint of the current state of every shard. It fails if a shard could not be uploaded, even if a cut
// was made with that shard's previous checkpoint.
func (k *Keeper) Checkpoint(ctx context.Context) (*Cut, error) { return k.round(ctx, true) }

// Savepoint makes a checkpoint with a name, which is kept until DeleteSavepoint.
func (k *Keeper) Savepoint(ctx context.Context, name string) (*Cut, error) {
	if !ValidName(name) {
		return nil, fmt.Errorf("invalid savepoint name %.100q: want a letter, then letters, digits, dots, dashes and underscores, 63 characters at most", name)
	}
	cut, err := k.round(ctx, true)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	named := *cut
	named.Name = name
	if _, err := k.o.Store.Create(ctx, k.place.savepoint(name), encode(&named)); err != nil {
		return nil, fmt.Errorf("savepoint %s: %w", name, err)
	}
	return &named, nil
}

// DeleteSavepoint removes a savepoint. Objects that only the savepoint needed are removed some time later.
func (k *Keeper) DeleteSavepoint(ctx context.Context, name string) error {
	if !ValidName(name) {
		return fmt.Errorf("savepoint %.100q: %w", name, objects.ErrNotFound)
	}
	if _, err := k.o.Store.Stat(ctx, k.place.savepoint(name)); err != nil {
		return fmt.Errorf("savepoint %s: %w", name, err)
	}
	return k.o.Store.Delete(ctx, []string{k.place.savepoint(name)})
}

// round makes a cut. If all is true, it is an error when the cut lacks the current state of a shard.
func (k *Keeper) round(ctx context.Context, all bool) (cut *Cut, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	began := k.o.Now()
	defer func() {
		k.o.Metrics.done("cut", k.o.Now().Sub(began), err)
		if ctx.Err() == nil {
			k.failure.Store(new(err))
		}
		if err != nil {
			k.note, k.last = nil, nil // another keeper may have changed them: read them again
			return
		}
		k.o.Metrics.setNewest(began)
	}()
	if err := k.prepare(ctx); err != nil {
		return nil, err
	}
	parts, failed := k.upload(ctx, all)
	if cut, err = k.write(ctx, began, parts, failed); err != nil {
		return nil, err
	}
	if err := errors.Join(failed...); err != nil {
		return cut, fmt.Errorf("checkpoint %d contains older state for some shards, because uploading their current state failed: %w", cut.ID, err)
	}
	return cut, k.sweep(ctx)
}

// prepare reads the state that a keeper needs, and replaces uploaders that are away.
func (k *Keeper) prepare(ctx context.Context) (err error) {
	if k.away == nil {
		k.forgetLocked()
	}
	k.lineage, err = claim(ctx, k.o.Store, &k.o.Scope, k.o.Lineage, func(lineage string) bool {
		return slices.ContainsFunc(k.o.Present(), func(n string) bool {
			return n != k.o.Node && k.o.Nodes.Vouch(ctx, n, lineage)
		})
	})
	if err != nil {
		return err
	}
	id, err := newest(ctx, k.o.Store, k.place.checkpoints())
	if err != nil {
		return err
	}
	if k.note == nil || k.last == nil || k.last.ID != id { // another keeper has made a cut
		if err := k.read(ctx, id); err != nil {
			return err
		}
	}
	next := k.assign(k.o.Now())
	if next == nil {
		return nil
	}
	key := k.place.uploaders()
	if k.tag == "" {
		k.tag, err = k.o.Store.Create(ctx, key, encode(next))
	} else {
		k.tag, err = k.o.Store.Replace(ctx, key, encode(next), k.tag)
	}
	if err != nil {
		return fmt.Errorf("assign uploaders: %w", err)
	}
	k.note = next
	return nil
}

// read reads what an earlier keeper has left. id is that of the newest cut.
func (k *Keeper) read(ctx context.Context, id uint64) error {
	note := &uploaders{Version: FormatVersion}
	body, tag, err := k.o.Store.Get(ctx, k.place.uploaders(), maxSmall)
	switch {
	case errors.Is(err, objects.ErrNotFound):
	case err != nil:
		return err
	default:
		if err := decode(body, note); err != nil {
			return fmt.Errorf("%s %w", k.place.uploaders(), err)
		}
	}
	var last *Cut
	if id > 0 {
		last, _, err = readCut(ctx, k.o.Store, k.place.checkpoint(id))
		if errors.Is(err, ErrDamaged) {
			last, err = &Cut{ID: id}, nil // nothing of it is used, and the next cut gets the next id
		}
		if err != nil {
			return err
		}
	}
	k.note, k.tag, k.last = note, tag, last
	return nil
}

// assign returns a note with an uploader for each shard, or nil if nothing changes. A shard keeps its uploader until that has
// been away for long: another replica has other tables, so all of them would have to be sent again.
func (k *Keeper) assign(now time.Time) *uploaders {
	next := &uploaders{Version: FormatVersion, Shards: slices.Clone(k.note.Shards)}
	changed := len(next.Shards) != k.o.Shards
	next.Shards = append(next.Shards, make([]uploader, max(k.o.Shards-len(next.Shards), 0))...)[:k.o.Shards]
	for i := range next.Shards {
		nodes := slices.Sorted(slices.Values(k.o.Holders(i)))
		u := &next.Shards[i]
		since, away := k.away[i]
		at := slices.Index(nodes, u.Node)
		switch {
		case at < 0:
			at = i % len(nodes)
		case away && now.Sub(since) >= k.o.HandOver && len(nodes) > 1:
			at = (at + 1) % len(nodes)
		case k.deposed[i]: // the note was lost, and its terms began again
		default:
			continue
		}
		*u = uploader{nodes[at], u.Term + 1}
		delete(k.away, i)
		delete(k.deposed, i)
		changed = true
	}
	if !changed {
		return nil
	}
	return next
}

// upload has every shard uploaded, shard 0 after all others, and returns the parts by shard and the errors. If now is true,
// uploaders first catch up with everything acknowledged, and look into the store instead of relying on their memory.
func (k *Keeper) upload(ctx context.Context, now bool) (parts []Part, failed []error) {
	parts, errs := make([]Part, k.o.Shards), make([]error, k.o.Shards)
	one := func(i int) {
		u := k.note.Shards[i]
		o := Order{Shard: i, Term: u.Term, Look: now, Lineage: k.lineage}
		if now {
			o.Least, errs[i] = k.o.Nodes.Acknowledged(ctx, i)
			if errs[i] != nil {
				return
			}
		}
		parts[i], errs[i] = k.o.Nodes.Upload(ctx, u.Node, o)
	}
	var others errgroup.Group
	others.SetLimit(uploadsAtOnce)
	for i := 1; i < k.o.Shards; i++ {
		others.Go(func() error { one(i); return nil })
	}
	_ = others.Wait() // the errors are in errs
	one(0)
	at := k.o.Now()
	for i, err := range errs {
		if err == nil {
			delete(k.away, i)
			continue
		}
		parts[i], k.deposed[i] = Part{}, errors.Is(err, ErrDeposed)
		failed = append(failed, err)
		if _, known := k.away[i]; !known && (errors.Is(err, ErrNode) || errors.Is(err, ErrBehind)) {
			k.away[i] = at
		}
	}
	return parts, failed
}

// write writes the cut of a round, unless it would equal the last one. A shard that failed keeps its part of the last cut.
// That does not work for shard 0, which must know everything that the others know.
func (k *Keeper) write(ctx context.Context, at time.Time, parts []Part, failed []error) (*Cut, error) {
	for i := range parts {
		if parts[i].Number > 0 {
			continue
		}
		if i == 0 || k.last == nil || k.last.Member != k.o.Member || i >= len(k.last.Parts) {
			return nil, errors.Join(failed...)
		}
		parts[i] = k.last.Parts[i]
		parts[i].Shard = i
	}
	cut := &Cut{
		Version: FormatVersion, ID: 1, Deployment: k.o.Deployment, Region: k.o.Region, Member: k.o.Member, Regions: k.o.Regions,
		At: at.UTC(), Parts: parts,
	}
	if k.last != nil {
		if k.last.Member == k.o.Member && slices.Equal(k.last.Parts, parts) {
			return k.last, nil
		}
		cut.ID = k.last.ID + 1
	}
	key := k.place.checkpoint(cut.ID)
	if _, err := k.o.Store.Create(ctx, key, encode(cut)); err != nil {
		return nil, fmt.Errorf("checkpoint %d: %w", cut.ID, err)
	}
	// Another keeper may have written later cuts in the meantime, and removed the one with this number. Then objects that this
	// cut needs may be gone too.
	id, err := newest(ctx, k.o.Store, k.place.checkpoints())
	if err == nil && id != cut.ID {
		err = errors.Join(fmt.Errorf("checkpoint %d is discarded: %w, and has written checkpoint %d instead; no action is needed", cut.ID, ErrDeposed, id), k.o.Store.Delete(ctx, []string{key}))
	}
	if err != nil {
		return nil, err
	}
	k.last = cut
	return cut, nil
}
