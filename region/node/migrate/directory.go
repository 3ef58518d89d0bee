package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	pollEvery = 100 * time.Millisecond
	// pollCalmly is added while nodes are missing, and after a failed transfer.
	pollCalmly = 500 * time.Millisecond
	// A majority waits so long for the other nodes, and a node that has ended waits so long for those that are about to. One that is left
	// behind has to copy its shards.
	lateWithin = 3 * time.Second
	// atOnce is how many shards are converted at a time.
	atOnce = 2
)

// Options says what a Directory works with.
type Options struct {
	Config config.Config
	Raft   group.Config // of the node's host
	// Shard returns the configuration of a replica.
	Shard  func(id int) shard.Config
	Logger hclog.Logger
}

// Directory is the conversion of a node's data directory, which the caller has locked.
type Directory struct {
	o          Options
	raft       *group.Stored
	candidates []*candidate
	progress   progress
	waiting    atomic.Pointer[notice]
	sending    atomic.Int64 // states that other nodes are copying
	prepared   bool         // the candidates have their directories
	begin      func() error
	logged     clock.LogLimiter
}

// OpenDirectory finds the replicas that need a conversion. It changes nothing.
func OpenDirectory(o Options) (*Directory, error) {
	raft, err := group.ReadStored(readOnly{vfs.Default}, o.Raft.Dir)
	if err != nil {
		return nil, err
	}
	d := &Directory{o: o, raft: raft}
	// A vote is worthless if an earlier build can still add to the log.
	d.begin = sync.OnceValue(func() error { return datadir.BeginConversion(o.Config) })
	for id := range o.Config.Shards {
		c, err := d.openCandidate(id)
		switch {
		case keyspace.IsDamage(err): // its replica finds the same, and stays out until it is rebuilt
			o.Logger.Warn("a damaged replica is not converted", "shard", id, "error", err)
		case err != nil:
			return nil, errors.Join(fmt.Errorf("read shard %d: %w", id, err), raft.Close())
		case c != nil:
			d.candidates = append(d.candidates, c)
		}
	}
	return d, nil
}

// openCandidate returns nil for a replica that needs no conversion.
func (d *Directory) openCandidate(id int) (*candidate, error) {
	data := d.o.Config.Data
	c := &candidate{id: id, dir: filepath.Join(data, datadir.ConversionFolder, strconv.Itoa(id)), raft: d.raft, config: d.o.Shard(id),
		logger: d.o.Logger.With("shard", id), begin: d.begin, progress: &d.progress}
	self := &standing{Node: d.o.Config.Node}
	c.now.Store(self)
	var err error
	self.vote, err = readVote(c.dir)
	if err != nil || self.Chosen {
		return c, err
	}
	c.old, err = readStored(data, d.raft, id)
	if err != nil || c.old == nil || !c.old.history.needsConversion() {
		return nil, err
	}
	g := c.old.group
	self.Origin, self.Term, self.Seats, self.Fenced = origin{g.End, c.old.applied}, g.Term, g.Seats, g.Fenced
	return c, nil
}

// IsNeeded reports whether Convert has a replica to convert.
func (d *Directory) IsNeeded() bool { return len(d.candidates) > 0 }

// Status says what the node is doing or waiting for. Any goroutine may call it.
func (d *Directory) Status() string {
	now := d.progressStatus()
	if n := d.waiting.Load(); n != nil && n.progress == now {
		return n.advice
	}
	return now
}

func (d *Directory) progressStatus() string {
	return d.progress.status(lists.Count(d.candidates, func(c *candidate) bool { return c.standing().Chosen }), len(d.candidates))
}

// Convert returns when this build can run on the directory. After an error the process must end, and the next start continues.
func (d *Directory) Convert(ctx context.Context) error {
	if !d.IsNeeded() {
		return errors.Join(d.raft.Close(), datadir.EndConversion(d.o.Config))
	}
	began := time.Now()
	d.o.Logger.Info("the data directory is of an earlier release, and is converted before the node starts", "shards", len(d.candidates))
	if err := d.agree(ctx); err != nil {
		return err
	}
	if err := d.raft.Close(); err != nil {
		return err
	}
	if err := d.install(); err != nil {
		return err
	}
	d.o.Logger.Info("the data directory is converted", "took", time.Since(began).Round(time.Millisecond).String())
	return datadir.EndConversion(d.o.Config)
}

// members returns the nodes that the configuration or a log names. The configuration has the better addresses.
func (d *Directory) members() []group.Member {
	list := slices.Clone(d.o.Raft.Members)
	for _, c := range d.candidates {
		for _, seat := range c.standing().seats() {
			if !slices.ContainsFunc(list, func(m group.Member) bool { return m.ID == seat.ID }) {
				list = append(list, seat.Member)
			}
		}
	}
	return list
}

// agree returns when all candidates have their final states.
func (d *Directory) agree(ctx context.Context) (err error) {
	cfg := d.o.Raft
	cfg.Members, cfg.Side = d.members(), func(conn net.Conn) { Serve(conn, d) }
	port, err := group.OpenPort(cfg)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { port.Close() })() // which ends a transfer
	defer func() { err = errors.Join(err, port.Close()) }()
	others := lists.Filter(lists.Map(cfg.Members, func(m group.Member) string { return m.ID }), func(id string) bool { return id != cfg.NodeID })
	var ready, ended time.Time
	for range clock.Rounds(ctx, pollEvery) {
		heard := pollAll(port.Dial, others)
		stuck, isStuck := lists.Find(d.candidates, func(c *candidate) bool { return !c.standing().canEnd(heard.of(c.id)) })
		switch {
		case lists.All(d.candidates, func(c *candidate) bool { return c.standing().Chosen }):
			if d.sending.Load() == 0 && (!d.isAwaited(heard) || hasLasted(&ended)) {
				return nil
			}
		case isStuck:
			d.sayWaiting(stuck.standing().obstacle(heard.of(stuck.id)), stuck.id, heard)
			ready = time.Time{}
			clock.Sleep(ctx, pollCalmly)
		case d.prepared || len(heard.silent) == 0 || hasLasted(&ready):
			if err := d.advance(ctx, heard, port.Dial); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// hasLasted reports whether lateWithin has passed since a time, which the first call sets.
func hasLasted(since *time.Time) bool {
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since) >= lateWithin
}

// isAwaited reports whether another replica has accepted a state, and has yet to hear that it is final.
func (d *Directory) isAwaited(heard poll) bool {
	return slices.ContainsFunc(d.candidates, func(c *candidate) bool {
		return slices.ContainsFunc(heard.of(c.id), func(s standing) bool { return s.State != nil && !s.Chosen })
	})
}

// advance lets all candidates take their steps.
func (d *Directory) advance(ctx context.Context, heard poll, dial dialer) error {
	if err := d.prepare(); err != nil {
		return err
	}
	// Until every shard has its snapshot, the earlier build must be able to start: it may be the only way to give one of them a leader.
	mayLearn := datadir.Converting(d.o.Config.Data) || lists.All(d.candidates, func(c *candidate) bool { return c.learned != nil })
	var lacking atomic.Pointer[candidate]
	var steps errgroup.Group
	steps.SetLimit(atOnce)
	for _, c := range d.candidates {
		steps.Go(func() error {
			switch err := c.advance(ctx, heard.of(c.id), dial, mayLearn); {
			case errors.Is(err, errTransfer):
				if errors.Is(err, errNoSnapshot) {
					lacking.Store(c)
				}
				if d.logged.Due("transfer") {
					c.logger.Warn("the shard is not converted yet; trying again", "error", err)
				}
				clock.Sleep(ctx, pollCalmly)
			case err != nil:
				return fmt.Errorf("shard %d: %w", c.id, err)
			}
			return nil
		})
	}
	err := steps.Wait()
	if c := lacking.Load(); c != nil {
		d.sayWaiting(noSnapshot, c.id, heard)
	} else {
		d.waiting.Store(nil)
	}
	return err
}

// prepare creates the directories of the candidates. An earlier build ignores them.
func (d *Directory) prepare() error {
	if d.prepared {
		return nil
	}
	for _, c := range d.candidates {
		if err := os.MkdirAll(c.dir, 0o700); err != nil {
			return err
		}
	}
	d.prepared = true
	data := d.o.Config.Data
	return errors.Join(durable.SyncFolder(filepath.Join(data, datadir.ConversionFolder)), durable.SyncFolder(data))
}

// sayWaiting tells what a shard waits for, and what to do.
func (d *Directory) sayWaiting(o obstacle, id int, heard poll) {
	advice := o.advice(id, heard.missing(), datadir.Converting(d.o.Config.Data))
	d.waiting.Store(&notice{advice, d.progressStatus()})
	if d.logged.Due(fmt.Sprint("waiting ", o)) {
		d.o.Logger.Warn(advice)
	}
}

// install gives all candidates their final states.
func (d *Directory) install() (err error) {
	reseeder, err := group.OpenReseeder(d.o.Raft)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, reseeder.Close()) }()
	var installs errgroup.Group
	installs.SetLimit(atOnce)
	for _, c := range d.candidates {
		installs.Go(func() error {
			if err := c.install(reseeder, datadir.Shard(d.o.Config.Data, c.id)); err != nil {
				return fmt.Errorf("shard %d: %w", c.id, err)
			}
			d.progress.installed.Add(1)
			return nil
		})
	}
	return installs.Wait()
}

func (d *Directory) standings() map[int]standing {
	all := map[int]standing{}
	for _, c := range d.candidates {
		all[c.id] = c.standing()
	}
	return all
}

func (d *Directory) open(id int) (group.SnapshotHead, string, io.Closer, error) {
	if c, ok := lists.Find(d.candidates, func(c *candidate) bool { return c.id == id }); ok {
		if s := c.standing().State; s != nil {
			d.sending.Add(1)
			return s.Head, c.checkpoint(s.Chain), sent{&d.sending}, nil
		}
	}
	return group.SnapshotHead{}, "", nil, fmt.Errorf("node %s has not converted shard %d", d.o.Config.Node, id)
}

// sent counts the end of a transfer.
type sent struct{ sending *atomic.Int64 }

func (s sent) Close() error {
	s.sending.Add(-1)
	return nil
}

// poll is what the other nodes have answered.
type poll struct {
	standings []map[int]standing
	silent    map[string]error // by node
}

func pollAll(dial dialer, nodes []string) poll {
	type outcome struct {
		standings map[int]standing
		err       error
	}
	p := poll{silent: map[string]error{}}
	for i, o := range lists.Concurrently(nodes, func(node string) (o outcome) {
		o.standings, o.err = dial.poll(node)
		return o
	}) {
		if o.err != nil {
			p.silent[nodes[i]] = o.err
		} else {
			p.standings = append(p.standings, o.standings)
		}
	}
	return p
}

// of returns the standings of a shard's replicas.
func (p poll) of(id int) (list []standing) {
	for _, all := range p.standings {
		if s, ok := all[id]; ok {
			list = append(list, s)
		}
	}
	return list
}
