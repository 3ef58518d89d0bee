package peer

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// proveWithin is the longest that a request for a state waits for proofs. Those that take longer go on without it.
	proveWithin = 5 * time.Second
	// proveAtOnce is how many logs a node reads at a time.
	proveAtOnce = 16
	// restFactor says how much longer than a failed proof took its next try is put off.
	restFactor = 10
	// longestProofRest bounds that time.
	longestProofRest = time.Minute
)

// InTurns returns a Prover that reads only a few logs at a time, for all shards of a node.
func InTurns(prove Prover) Prover {
	if prove == nil {
		return nil
	}
	turns := make(chan struct{}, proveAtOnce)
	return func(ctx context.Context, id crdt.GenerationID, source crdt.Source, from, to crdt.Mark) (bool, error) {
		select {
		case turns <- struct{}{}:
		case <-ctx.Done():
			return false, ctx.Err()
		}
		defer func() { <-turns }()
		return prove(ctx, id, source, from, to)
	}
}

// claim says that a region's point lies on this shard's history. Only the log can confirm it.
type claim struct {
	source crdt.Source
	mark   crdt.Mark
	copy   uint32 // of the origin, once a log is sealed: an Install may then bring another history
}

// proofRange is a claim, and this shard's marks near it.
type proofRange struct {
	claim
	shard.Near
}

var (
	errProving      = errors.New("the log is being read again from the source topic, to verify that two regions processed the same records before one copies the other's state; no action is needed")
	errOtherHistory = errors.New("the log shows that the histories differ: the two regions processed different records at the same offsets of the partition, so the lagging region can't catch up. Resync the region whose results you give up (docs/runbook.md)")
	errNoProver     = errors.New("the lagging region can't copy a job's state: the node that would send the state has no access to the topic, so it can't verify that both regions processed the same records. See 'A region does not catch up' in docs/runbook.md")
)

// verify reads the log between the claimed mark and one of this shard's. It returns nil if one leads to the other.
func (w *proofRange) verify(ctx context.Context, prove Prover, id crdt.GenerationID) error {
	if prove == nil {
		return errNoProver
	}
	same, err := false, errNoProver
	if w.Before != nil { // less than one batch
		same, err = prove(ctx, id, w.source, *w.Before, w.mark)
	}
	if err != nil && w.After != nil { // of any length, but the log's newer part
		same, err = prove(ctx, id, w.source, w.mark, *w.After)
	}
	if err == nil && !same {
		return errOtherHistory
	}
	return err
}

// proof is the reading of a log for a claim.
type proof struct {
	claim
	cancel context.CancelFunc
	done   chan struct{} // closed when the current try has ended
	// By proofs.mu:
	err   error     // nil if the claim is confirmed; errProving until the first try has ended
	again time.Time // not before
}

type proofKey struct {
	asker      crdt.RegionID
	generation crdt.GenerationID
	source     crdt.Source
}

// proofs remembers one proof for each other region and source, during a leadership. A proof outlasts the request that began
// it, since hours of a log, or the logs of hundreds of sources, take longer to read than a request may wait.
type proofs struct {
	prove   Prover
	running sync.WaitGroup

	mu  sync.Mutex
	ctx context.Context // of the leadership; nil outside of one
	of  map[proofKey]*proof
}

// run allows proofs until ctx ends.
func (p *proofs) run(ctx context.Context) {
	p.mu.Lock()
	p.ctx, p.of = ctx, map[proofKey]*proof{}
	p.mu.Unlock()
	<-ctx.Done()
	p.mu.Lock()
	p.ctx, p.of = nil, nil
	p.mu.Unlock()
	p.running.Wait()
}

// begin returns the proofs of ranges, and a channel for each that is closed when its current try has ended. It starts those
// that are new, or have failed a while ago.
func (p *proofs) begin(st *shard.State, asker crdt.RegionID, id crdt.GenerationID, ranges []proofRange) (list []*proof, done []chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.of, func(key proofKey, x *proof) bool {
		if st.Generation(key.generation) != nil {
			return false
		}
		x.cancel()
		return true
	})
	for _, w := range ranges {
		key := proofKey{asker, id, w.source}
		x := p.of[key]
		switch {
		case p.ctx == nil:
			list = append(list, &proof{claim: w.claim, err: errProving})
			continue
		case x == nil || x.claim != w.claim:
			if x != nil {
				x.cancel()
			}
			x = &proof{claim: w.claim, err: errProving}
			p.of[key] = x
			p.try(x, id, w)
		case x.err != nil && clock.Closed(x.done) && !time.Now().Before(x.again):
			p.try(x, id, w)
		}
		list, done = append(list, x), append(done, x.done)
	}
	return list, done
}

// try starts reading the log for a proof. The caller holds the lock.
func (p *proofs) try(x *proof, id crdt.GenerationID, w proofRange) {
	ctx, cancel := context.WithCancel(p.ctx)
	done, began := make(chan struct{}), time.Now()
	x.cancel, x.done = cancel, done
	p.running.Go(func() {
		defer close(done)
		defer cancel()
		err := w.verify(ctx, p.prove, id)
		p.mu.Lock()
		defer p.mu.Unlock()
		x.err, x.again = err, time.Now().Add(min(restFactor*time.Since(began), longestProofRest))
	})
}

// unconfirmedSource is a source whose claim is not confirmed, and why.
type unconfirmedSource struct {
	source crdt.Source
	why    error
}

// awaitUnconfirmed waits for the proofs of ranges until ctx ends, and lists those that have not succeeded. Failed ones come before
// those that are still on their first try.
func (p *proofs) awaitUnconfirmed(ctx context.Context, st *shard.State, asker crdt.RegionID, id crdt.GenerationID, ranges []proofRange) []unconfirmedSource {
	list, done := p.begin(st, asker, id, ranges)
	for _, c := range done {
		if clock.Await(ctx, c) != nil {
			break
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var failed, open []unconfirmedSource
	for _, x := range list {
		switch {
		case errors.Is(x.err, errProving):
			open = append(open, unconfirmedSource{x.source, x.err})
		case x.err != nil:
			failed = append(failed, unconfirmedSource{x.source, x.err})
		}
	}
	return append(failed, open...)
}
