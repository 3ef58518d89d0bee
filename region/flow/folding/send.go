package folding

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

const (
	// writeRows bounds the rows of one Write, and commitBytes about those of one transaction.
	writeRows   = 1000
	commitBytes = 4 << 20
	// pollEvery is how often a sender checks whether entries were confirmed that this leader did not wait for.
	pollEvery = 500 * time.Millisecond

	// cursorForm is a sink's cursor: the last chunk that it has, and the entry which wrote that. The entry distinguishes it
	// from a chunk with the same number in a lost history.
	cursorForm = "fold 1 %d %d %d"
	// bytesForm follows it with the bytes of all rows so far, since old disks may write another chunk at the same entry.
	bytesForm = " %d"
)

// RefusalsTag is the Tag of the spec of job.RefusalsOutlet.
const RefusalsTag = "-refusals"

// sender sends a fold's confirmed rows through one outlet.
type sender struct {
	*runner
	work  *meter.Task
	name  string
	spec  emit.Spec
	wake  chan struct{} // holds one when a step is confirmed
	ended chan struct{}

	outlet    transaction.Writer[rows.Row, string]
	at        foldlog.Position  // of the sink
	uncertain error             // why the sink may be ahead of at; nil if it is not
	scannedTo election.Position // the owned log has no unsent rows up to here
	handover  handover
}

func (r *runner) sender(name string) *sender {
	cfg := r.c.Replica.Config()
	s := &sender{runner: r, name: name, wake: make(chan struct{}, 1), ended: make(chan struct{}), spec: emit.Spec{Region: string(cfg.Self), Stage: r.job.First(),
		Generation: r.id, Shard: uint32(cfg.Shard), Epoch: uint64(r.epoch), Sinks: r.job.Emit.SinksOf(name), Steps: r.steps[name]}}
	if name == plan.RefusalsOutlet { // a second outlet to Kafka needs an ID of its own
		s.spec.Stage, s.spec.Tag = r.job.Refusals().First(), RefusalsTag
		s.spec.Sinks = s.spec.Stage.Plan.Emit.Sinks
	}
	return s
}

var errCursorUnread = errors.New("the sink's cursor (its last committed position) has not been read yet, so it is not known yet which rows the sink has. Writing begins once the cursor has been read")

// errForgotten ends a sender. The next epoch has another.
var errForgotten = fmt.Errorf("%w: the sink has rows that this region has no record of writing. This region writes the job's rows again, with a higher `epoch` field so that they supersede those rows", errTransient)

func (s *sender) run(ctx context.Context) {
	defer close(s.ended)
	defer s.outlet.Close()
	s.uncertain = errCursorUnread
	s.work = s.c.Meter.Task(meter.Key{Generation: s.id, Sink: s.name})
	defer s.work.Close()
	for failing := time.Duration(0); ; {
		pause, err := s.sendNext(ctx)
		s.work.SetBlocked(err != nil)
		if ctx.Err() != nil {
			return
		}
		wake := s.wake
		if err != nil {
			failing = s.failed(s.name, err, failing)
			pause = failing
		} else {
			failing = 0
			s.setWaitReason(s.name, nil)
		}
		if pause != pollEvery || err != nil {
			wake = nil
		}
		if !s.awaitNext(ctx, pause, wake) {
			return
		}
	}
}

// awaitNext waits for the next turn, and reports false if there is none.
func (s *sender) awaitNext(ctx context.Context, pause time.Duration, wake <-chan struct{}) bool {
	if !clock.Closed(s.finishing) {
		select {
		case <-s.finishing:
		case <-ctx.Done():
			return false
		case <-wake:
			return true
		case <-time.After(pause):
			return true
		}
	}
	if s.uncertain != nil {
		s.uncertain = s.open(ctx)
	}
	return false
}

// sendNext sends one transaction, if there are rows, and returns how long to wait before the next turn.
func (s *sender) sendNext(ctx context.Context) (pause time.Duration, err error) {
	confirmed, err := s.confirmed()
	if err != nil {
		return 0, err
	}
	if s.uncertain != nil {
		s.uncertain = s.open(ctx)
		if s.uncertain != nil {
			return 0, s.uncertain
		}
	}
	if confirmed == s.scannedTo {
		return pollEvery, nil
	}
	rows, end, cursor, err := s.next(confirmed)
	switch {
	case err != nil:
		return 0, err
	case len(rows) == 0 && end != s.at: // the chunks are for other outlets, or another generation serves their times
		s.reach(end)
		return 0, nil
	case len(rows) == 0:
		s.scannedTo = confirmed
		return pollEvery, nil
	}
	s.uncertain = s.commit(ctx, rows, int(end.Bytes-s.at.Bytes), cursor)
	if s.uncertain != nil {
		return 0, s.uncertain
	}
	full := end.Bytes-s.at.Bytes >= s.commitBytes
	s.reach(end)
	if s.name != plan.RefusalsOutlet {
		s.c.Metrics.rows.WithLabelValues(s.job.Name).Add(float64(len(rows)))
	}
	if p, ok := s.outlet.Sink().(emit.MinInterval); ok && !full {
		return p.MinInterval(), nil
	}
	return 0, nil
}

// next returns the rows of the next transaction, with the position and the cursor after them.
func (s *sender) next(confirmed election.Position) (rows []rows.Row, end foldlog.Position, cursor string, err error) {
	end = s.at
	err = s.withSnapshot(func(snap *shard.Snapshot) error {
		v, err := snap.Fold(s.id, confirmed)
		if err != nil || v.Written.Chunks <= s.at.Chunks {
			return err
		}
		timeline, err := s.timeline(snap.State)
		if err != nil {
			return err
		}
		cut := s.cutter(v)
		for cut.more() {
			c, by, ok, err := v.Chunk(end.Chunks)
			if !ok {
				s.uncertain = errors.Join(fmt.Errorf("batch %d of the stateful UDF's output is no longer stored, so this region can't tell which rows of that batch the sink already has. It reads the sink's last committed position again, and retries", end.Chunks), err)
				return s.uncertain
			}
			if !cut.take(&c) {
				break
			}
			for i := range c.Rows {
				if c.Rows[i].Refusal != (s.name == plan.RefusalsOutlet) || !s.serves(timeline, c.Rows[i].Time) {
					continue
				}
				row, err := c.Rows[i].Decode(s.spec.Stage.Plan)
				if err != nil {
					return err
				}
				rows = append(rows, row)
			}
			end, cursor = c.End, fmt.Sprintf(cursorForm+bytesForm, end.Chunks, uint64(by.Epoch), uint64(by.Position), c.End.Bytes)
		}
		if cut.sort(rows); cut.split && s.logLimit.Due("order") {
			s.logger.Warn("a step of a fold has too many rows to sort, so they are in time order only in parts", "limit_bytes", s.orderedBytes)
		}
		return s.awaitPredecessor(snap, confirmed, timeline, rows)
	})
	return rows, end, cursor, err
}

// commit writes rows in one transaction. size is what they take when they are stored.
func (s *sender) commit(ctx context.Context, batch []rows.Row, size int, cursor string) error {
	memory := budget.In(s.c.Memory)
	memory.Hold(size + len(batch)*int(unsafe.Sizeof(rows.Row{})) + min(size, emit.BufferBytes))
	defer memory.Release()
	s.work.Set(meter.Blocked)
	s.steps[s.name].Begin(s.at.Chunks)
	for some := range slices.Chunk(batch, writeRows) {
		if err := s.outlet.Write(ctx, some); err != nil {
			return err
		}
		s.steps[s.name].Step()
	}
	return s.outlet.Commit(ctx, cursor)
}

// open fences all other writers, and then finds out which rows the sink has.
func (s *sender) open(ctx context.Context) error {
	err := s.outlet.Fence(func() (transaction.Sink[rows.Row, string], error) { return s.c.Sinks.Open(ctx, s.spec) })
	if newer := new(emit.EpochError); errors.As(err, &newer) {
		return errors.Join(err, s.owner.Raise(ctx, election.Epoch(newer.Epoch)))
	}
	if err != nil {
		return err
	}
	return s.outlet.Resume(ctx, s.c.Replica.Linearizable, func(cursors []string) error {
		var forgotten election.Epoch
		err := s.withView(logEnd, func(v *foldlog.View) (err error) {
			forgotten, err = s.resume(v, cursors)
			return err
		})
		if err == nil && forgotten >= s.epoch {
			return errors.Join(errForgotten, s.owner.Raise(ctx, forgotten))
		}
		return err
	})
}

// resume continues from the position recorded in the owned log or from the sink's cursors, whichever is further. If a cursor
// names a chunk that the log has lost, as with old disks, it returns the epoch that wrote it.
func (s *sender) resume(v *foldlog.View, cursors []string) (forgotten election.Epoch, err error) {
	sent, err := v.Sent()
	if err != nil {
		return 0, err
	}
	s.scannedTo = 0
	s.reach(sent.Of(s.name))
	for _, text := range cursors {
		var number, bytes uint64
		var by election.EntryID
		n, _ := fmt.Sscanf(text, cursorForm+bytesForm, &number, &by.Epoch, &by.Position, &bytes) // earlier builds write no bytes
		if n < 3 {
			continue // the sink keeps none, or an operator has set it back
		}
		c, wrote, ok, err := v.Chunk(number)
		switch {
		case err != nil:
			return 0, err
		case ok && wrote == by && (n == 3 || bytes == c.End.Bytes):
			s.reach(c.End)
		case number >= s.at.Chunks:
			forgotten = max(forgotten, by.Epoch)
		}
	}
	return forgotten, nil
}

// reach records that the sink has the rows before a position.
func (s *sender) reach(at foldlog.Position) {
	if at.Chunks > s.at.Chunks {
		s.at = at
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.sent[s.name] = s.at
}
