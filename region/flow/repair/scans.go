package repair

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
)

// maxScans bounds the targets that a node reads at once.
const maxScans = 8

// Scans reads targets for the shards of a node. Those that ask at about the same time share one read. It is safe for concurrent use.
type Scans struct {
	// Dir is where repairs keep their temporary files.
	Dir string

	sinks     emit.Opener
	gather    time.Duration
	reading   chan struct{} // a token for each read
	comparing chan struct{} // and for each comparison

	mu   sync.Mutex
	last map[scanKey]*scan // of each target, until it has ended
}

type scanKey struct {
	generation   crdt.GenerationID
	kind, target string
	part         string
}

// part says what a scan reads. The zero value is the whole target.
type part struct {
	tail    bool
	from    []int64
	records bool
}

// NewScans returns the Scans of a node. A read waits for gather, so that more shards can join it.
func NewScans(sinks emit.Opener, dir string, gather time.Duration) *Scans {
	return &Scans{Dir: dir, sinks: sinks, gather: gather, last: map[scanKey]*scan{},
		reading: make(chan struct{}, maxScans), comparing: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)/2))}
}

// scan is one read of a target. Nobody joins it once it has begun, since it might miss what they have committed.
type scan struct {
	spec    emit.Spec
	part    part
	after   int64
	readers map[keyspace.ShardID][]*reader
	begun   bool // under Scans.mu, as the fields above are until then
	users   int  // readers that have not left; under Scans.mu
	cancel  context.CancelFunc
	ended   chan struct{} // closed when the next two are set
	target  emit.Target
	err     error
}

// reader is a shard's part in a scan.
type reader struct {
	shard string // as rows name it
	// rescaled says that rows may name other shards, and are not written again for that. A repair that can read retracts them by name.
	rescaled bool
	after    int64
	fail     context.CancelCauseFunc

	mu  sync.Mutex
	see func(*Entry) error // nil once it has failed or left
}

// Open opens a target without reading it.
func (s *Scans) Open(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	target, err := s.open(ctx, spec)
	if err != nil {
		return nil, err
	}
	return masked{target, spec}, nil
}

func (s *Scans) open(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	readable, ok := s.sinks.(emit.Readable)
	if !ok {
		return nil, emit.ErrUnreadable
	}
	return readable.Read(ctx, spec)
}

// Turn waits until the node has room for one more comparison, so that repairs leave processors for new rows.
func (s *Scans) Turn(ctx context.Context) (end func(), err error) { return acquire(ctx, s.comparing) }

func acquire(ctx context.Context, tokens chan struct{}) (release func(), err error) {
	select {
	case tokens <- struct{}{}:
		return func() { <-tokens }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Read calls see with what a target holds of the spec's shard, in windows that end after a time. It then calls use, unless that is nil.
func (s *Scans) Read(ctx context.Context, spec emit.Spec, after int64, see func(*Entry) error, use func(emit.Target) error) error {
	return s.readPart(ctx, spec, part{}, after, see, use)
}

// ReadTail is Read for all records of a topic from some offsets on; see emit.TailScanner.
func (s *Scans) ReadTail(ctx context.Context, spec emit.Spec, after int64, from []int64, see func(*Entry) error) error {
	return s.readPart(ctx, spec, part{tail: true, from: from}, after, see, nil)
}

// ReadRecords is Read for all rows and retractions of a topic, with their records; see emit.RecordScanner.
func (s *Scans) ReadRecords(ctx context.Context, spec emit.Spec, see func(*Entry) error) error {
	return s.readPart(ctx, spec, part{records: true}, crdt.MinTime, see, nil)
}

func (s *Scans) readPart(ctx context.Context, spec emit.Spec, p part, after int64, see func(*Entry) error, use func(emit.Target) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	r := &reader{shard: spec.ShardName(), rescaled: spec.Rescaled, after: after, fail: fail, see: see}
	x := s.join(spec, p, r)
	defer s.leave(x, r)
	if clock.Await(ctx, x.ended); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if x.err != nil || use == nil {
		return x.err
	}
	return use(x.target)
}

func (s *Scans) join(spec emit.Spec, p part, r *reader) *scan {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := scanKey{spec.Generation, spec.Sinks[0].Kind(), spec.Sinks[0].Target(), fmt.Sprint(p)}
	x := s.last[key]
	if x == nil || x.begun || x.users == 0 {
		ctx, cancel := context.WithCancel(context.Background())
		before := x
		x = &scan{spec: spec, part: p, after: r.after, readers: map[keyspace.ShardID][]*reader{}, cancel: cancel, ended: make(chan struct{})}
		s.last[key] = x
		go s.run(ctx, key, x, before)
	}
	shard := keyspace.ShardID(spec.Shard)
	x.readers[shard] = append(x.readers[shard], r)
	x.after = min(x.after, r.after)
	x.users++
	return x
}

func (s *Scans) leave(x *scan, r *reader) {
	r.mu.Lock()
	r.see = nil
	r.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	x.users--
	if x.users == 0 {
		x.cancel()
	}
}

// run reads the target after the scan before, if any, and keeps it open until the last reader has left.
func (s *Scans) run(ctx context.Context, key scanKey, x, before *scan) {
	clock.Sleep(ctx, s.gather)
	if before != nil {
		clock.Await(ctx, before.ended)
	}
	x.err = s.read(ctx, x)
	s.mu.Lock()
	if s.last[key] == x {
		delete(s.last, key)
	}
	s.mu.Unlock()
	close(x.ended)
	<-ctx.Done()
	if x.target != nil {
		x.target.Close()
	}
}

func (s *Scans) read(ctx context.Context, x *scan) error {
	release, err := acquire(ctx, s.reading)
	if err != nil {
		return err
	}
	defer release()
	s.mu.Lock()
	x.begun = true
	s.mu.Unlock()
	target, err := s.open(ctx, x.spec)
	if err != nil {
		return err
	}
	x.target = masked{target, x.spec}
	mask := x.spec.Mask()
	keys := x.spec.Stage.Keys()
	global := x.spec.Stage.Window.Kind == keyspace.Global
	pass := func(h *emit.Held) error {
		version := *h // the driver may use its key's memory again
		version.Key = mask.Reveal(h.Key)
		switch {
		case emit.IsSweep(&h.Row):
			x.passSweep(h, global)
		case h.Global() == global && len(version.Key) <= keyspace.MaxUserKey && isKeyOf(x.spec.Stage, version.Key):
			for _, r := range x.readers[keyspace.ShardOf(keys.HomeOf(version.Key), x.spec.Shards)] {
				r.passVersion(&version)
			}
		}
		return ctx.Err()
	}
	tails, hasTails := target.(emit.TailScanner)
	records, hasRecords := target.(emit.RecordScanner)
	switch {
	case x.part.tail && hasTails:
		return tails.ScanTail(ctx, x.part.from, pass)
	case x.part.records && hasRecords:
		return records.ScanRecords(ctx, pass)
	case x.part.tail || x.part.records:
		return emit.ErrUnreadable
	}
	return target.Scan(ctx, x.after, pass)
}

func (x *scan) passSweep(h *emit.Held, global bool) {
	e := Entry{Kind: Sweep, Name: Name{End: h.Sweep + 1, Start: h.End}, Epoch: h.Epoch, Revision: h.Revision}
	if global {
		e.Start = crdt.MaxTime
	}
	for _, readers := range x.readers {
		for _, r := range readers {
			if r.shard == h.Shard {
				r.pass(&e)
			}
		}
	}
}

// replacement is what JSON makes of bytes that are not UTF-8.
var replacement = []byte("\ufffd")

func (r *reader) passVersion(h *emit.Held) {
	if h.End <= r.after {
		return
	}
	e := Entry{Kind: Version, Name: Name{h.Start, h.End, h.Key}, Epoch: h.Epoch, Revision: h.Revision, Sum: h.Sum, Timestamp: h.Timestamp}
	if h.Hidden {
		e.Kind = Retraction
	}
	if h.Hidden || h.Complete {
		e.Flags |= Final
	}
	if h.Guessed || bytes.Contains(h.Key, replacement) {
		e.Flags |= Guessed
	}
	if h.Record != nil {
		e.Flags, e.Record = e.Flags|Recorded, h.Record
	}
	if h.Displaced {
		e.Flags |= Displaced
	}
	if h.Shard != "" && h.Shard != r.shard && !r.rescaled { // it is from before a split, so this shard's sweeps would miss it
		e.Sum = 0
	}
	r.pass(&e)
}

func (r *reader) pass(e *Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.see == nil {
		return
	}
	if err := r.see(e); err != nil {
		r.see = nil
		r.fail(err)
	}
}
