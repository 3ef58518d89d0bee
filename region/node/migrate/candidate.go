package migrate

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// Names in a candidate's directory, which also has the checkpoint of its state under that state's hash chain.
const (
	voteFile    = "vote.json"
	incomingDir = "incoming"
)

// candidate is a replica that needs a conversion. Its old store and log stay as they are until install.
type candidate struct {
	id     int
	dir    string
	old    *stored // nil if the vote was final at the start
	raft   *group.Stored
	config shard.Config
	logger hclog.Logger
	begin  func() error             // comes before any vote
	now    atomic.Pointer[standing] // changes only after its vote is durable

	learned  *state // a final state that is on the disk, and not in the vote yet
	progress *progress
	logged   clock.LogLimiter
}

// storedVote is the content of voteFile.
type storedVote struct {
	Version int
	vote
}

// readVote returns the vote in a candidate's directory, which is zero if there is none.
func readVote(dir string) (v vote, err error) {
	path := filepath.Join(dir, voteFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	}
	if err != nil {
		return v, err
	}
	var s storedVote
	if json.Unmarshal(b, &s) != nil || s.Version != WireVersion || (s.Chosen && s.State == nil) {
		return v, fmt.Errorf("%w: %s", datadir.ErrDamaged, path)
	}
	return s.vote, nil
}

func (c *candidate) standing() standing { return *c.now.Load() }

func (c *candidate) checkpoint(chain crdt.Hash) string {
	return filepath.Join(c.dir, fmt.Sprintf("%x", chain[:]))
}

// cast stores a vote, and then shows it. It removes the state that the vote replaces.
func (c *candidate) cast(v vote) error {
	if err := c.begin(); err != nil {
		return err
	}
	b, err := json.Marshal(storedVote{WireVersion, v})
	if err != nil {
		return err
	}
	path := filepath.Join(c.dir, voteFile)
	if err := durable.Replace(path, path+unfinishedSuffix, b, 0o600); err != nil {
		return err
	}
	s := c.standing()
	was := s.State
	s.vote = v
	c.now.Store(&s)
	c.learned = nil
	if was != nil && was.Chain != v.State.Chain {
		return os.RemoveAll(c.checkpoint(was.Chain))
	}
	return nil
}

// advance takes all steps that the standings of the other replicas allow. Unless mayLearn, it only copies another one's final state.
func (c *candidate) advance(ctx context.Context, others []standing, dial dialer, mayLearn bool) (err error) {
	for ctx.Err() == nil {
		self := c.standing()
		v, step := self.vote, next(self, others)
		switch step.action {
		case wait:
			return nil
		case promise:
			v.Promised = step.round
		case propose:
			v.Accepted = v.Promised
			if v.State == nil {
				index := self.Origin.End.Index + 1
				v.State, err = c.convert(ctx, group.SnapshotHead{Term: step.term, Index: index, StateIndex: index, Seats: self.Seats, SeatsIndex: index})
			}
		case accept:
			v.Accepted = v.Promised
			v.State, err = c.obtain(ctx, step.from, dial)
		case choose:
			v.Chosen = true
		case learn:
			if err := c.learn(ctx, step.from, dial); err != nil || !mayLearn {
				return err
			}
			v.Chosen, v.State = true, c.learned
		}
		if err != nil {
			return err
		}
		if err := c.cast(v); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// learn puts another replica's final state on the disk, unless it has done so since its last vote.
func (c *candidate) learn(ctx context.Context, from standing, dial dialer) error {
	if c.learned != nil {
		return nil
	}
	s, err := c.obtain(ctx, from, dial)
	if err == nil {
		c.learned = s
	}
	return err
}

// convert makes a state of the replica's own store and log.
func (c *candidate) convert(ctx context.Context, head group.SnapshotHead) (*state, error) {
	began, old := time.Now(), c.old
	c.logger.Info("converting the shard", "format", old.format, "applied", old.applied, "last entry", old.group.End.Index)
	from := source{dir: old.data, format: old.format, config: &c.config, commands: func(each func(uint64, []byte) error) error {
		return old.commands(c.raft, func(index uint64, command []byte) error {
			c.progress.entries.Add(1)
			return each(index, command)
		})
	}}
	incoming := filepath.Join(c.dir, incomingDir)
	chain, err := from.convert(ctx, head.StateIndex, incoming)
	if err == nil {
		err = publish(incoming, c.checkpoint(chain))
	}
	if err != nil {
		return nil, err
	}
	c.logger.Info("the shard is converted, and waits for the other replicas", "took", time.Since(began).Round(time.Millisecond).String())
	return &state{Head: head, Chain: chain, Format: format.Newest, Origin: c.standing().Origin}, nil
}

// obtain puts another replica's state on the disk. It copies that only if its own store and log would give another.
func (c *candidate) obtain(ctx context.Context, from standing, dial dialer) (*state, error) {
	self, want := c.standing(), from.State
	if self.State != nil && self.State.Chain == want.Chain {
		return want, nil
	}
	if self.State == nil && self.Origin == want.Origin {
		own, err := c.convert(ctx, want.Head)
		if err != nil || own.Chain == want.Chain {
			return own, err
		}
		c.logger.Warn("the replica has differed from another one with the same log", "node", from.Node)
		if err := os.RemoveAll(c.checkpoint(own.Chain)); err != nil {
			return nil, err
		}
	}
	if c.logged.Due("copy") {
		c.logger.Info("copying the converted shard from another node", "node", from.Node)
	}
	incoming := filepath.Join(c.dir, incomingDir)
	if err := os.RemoveAll(incoming); err != nil {
		return nil, err
	}
	got, err := c.copy(from, dial, incoming)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(incoming))
	}
	if self.State != nil && self.State.Chain == got.Chain { // the vote needs that directory at every moment
		return got, os.RemoveAll(incoming)
	}
	return got, publish(incoming, c.checkpoint(got.Chain))
}

// copy creates dir with another replica's state. A node that runs sends its newest snapshot, whatever that is.
func (c *candidate) copy(from standing, dial dialer, dir string) (*state, error) {
	head, err := dial.fetch(from.Node, c.id, max(c.old.applied, c.old.group.Snapshot.Index), dir, &c.progress.copied)
	if err != nil {
		return nil, err
	}
	h, index, chain, err := readHistory(readOnly{vfs.Default}, dir)
	isSnapshot := from.State.Chain == crdt.Hash{}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errTransfer, err)
	case index != head.StateIndex || (!isSnapshot && chain != from.State.Chain):
		return nil, fmt.Errorf("%w: node %s has sent another state than it announced", errTransfer, from.Node)
	case !isSnapshot:
		return from.State, nil
	}
	return &state{Head: head, Chain: chain, Format: h.format}, nil
}

// install replaces the replica's log and store by the final state. Until it has ended, the vote makes every start repeat it.
func (c *candidate) install(reseeder *group.Reseeder, store string) error {
	final := c.standing().State
	dir := c.checkpoint(final.Chain)
	if err := reseeder.Reseed(uint32(c.id), final.Head, dir); err != nil {
		return err
	}
	if err := withStore(store, func(s *keyspace.Store) error { return s.Restore(dir) }); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(c.dir, voteFile)); err != nil {
		return err
	}
	c.logger.Info("the replica has the converted shard", "format", final.Format, "index", final.Head.Index)
	return durable.SyncFolder(c.dir)
}
