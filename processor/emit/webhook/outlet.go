package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/hang"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// senders is how many requests an outlet has in progress. The rows of one key have the same sender, and so keep their order.
	senders = 4
	// The pause after a row's failure doubles from firstPause to maxPause.
	firstPause, maxPause = 250 * time.Millisecond, 30 * time.Second
	// quietTries is how often a row is tried before its failure is reported.
	quietTries = 3
	// maxRemembered bounds the rows of a batch that are remembered. Others are delivered again after a failure.
	maxRemembered = 1 << 18
	// rememberedBytes is about the memory of each.
	rememberedBytes = 40
)

// idempotencyKey is the idempotency key of a version of a row.
type idempotencyKey [16]byte

func (i idempotencyKey) String() string { return hex.EncodeToString(i[:]) }

// keyOf hashes the job's name and the body, which has the row's identity and rank.
func keyOf(job string, body []byte) idempotencyKey {
	sum := sha256.Sum256(append([]byte(job+"\n"), body...))
	return idempotencyKey(sum[:16])
}

// progress is the progress of the open batch.
type progress struct {
	mu        sync.Mutex // held by the senders
	done      map[idempotencyKey]struct{}
	failures  map[idempotencyKey]int
	notBefore time.Time // the end of the pause after the last reported failure
	leftAt    time.Time
	memory    budget.Reservation // for done and failures, as of the last Write
}

func newProgress(memory budget.Memory) *progress {
	return &progress{done: map[idempotencyKey]struct{}{}, failures: map[idempotencyKey]int{}, memory: budget.In(memory)}
}

func (p *progress) isDone(i idempotencyKey) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, done := p.done[i]
	return done
}

func (p *progress) finish(i idempotencyKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if delete(p.failures, i); len(p.done) < maxRemembered {
		p.done[i] = struct{}{}
	}
}

// fail returns how often a row has failed now.
func (p *progress) fail(i idempotencyKey) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.failures) >= maxRemembered { // nearly all of them have been replaced by later versions
		clear(p.failures)
	}
	p.failures[i]++
	return p.failures[i]
}

func (p *progress) pause(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if until := time.Now().Add(d); until.After(p.notBefore) {
		p.notBefore = until
	}
}

// outlet posts the rows of one generation and shard while they are written.
type outlet struct {
	opener    *Opener
	spec      emit.Spec
	sink      sinks.WebhookSink
	endpoint  *endpoint
	*progress      // nil when closed
	wrote     bool // since the last commit
}

func (o *outlet) name() string { return o.spec.ID() + " " + o.sink.Target() }

// Cursors implements emit.Outlet.
func (o *outlet) Cursors(context.Context) ([]string, error) { return []string{""}, nil }

// Write implements emit.Outlet. It returns when each row is delivered or a dead letter, or when one has failed.
func (o *outlet) Write(ctx context.Context, batch []rows.Row) error {
	o.wrote = true
	var queues [senders][]*rows.Row
	for i := range batch {
		sender := crc32.ChecksumIEEE(batch[i].Key) % senders
		queues[sender] = append(queues[sender], &batch[i])
	}
	var wg sync.WaitGroup
	var errs [senders]error
	var failed atomic.Bool // requests in progress are not cancelled: they would have to be repeated
	for sender, queue := range queues {
		wg.Go(func() {
			for i := 0; i < len(queue) && !failed.Load(); i++ {
				if errs[sender] = o.deliver(ctx, queue[i]); errs[sender] != nil {
					failed.Store(true)
				} else if o.spec.Steps != nil {
					o.spec.Steps.Step()
				}
			}
		})
	}
	wg.Wait()
	o.memory.Hold((len(o.done) + len(o.failures)) * rememberedBytes)
	return cmp.Or(errs[:]...)
}

// post makes a request when its turn has come. The wait is no try, and has no time limit.
func (o *outlet) post(ctx context.Context, id idempotencyKey, body []byte) error {
	l, err := o.opener.leases.Acquire(ctx, o.sink.Target())
	if err != nil {
		return err
	}
	err = o.endpoint.post(ctx, o.spec.Stage.Plan.Name, id.String(), body)
	_, answered := errors.AsType[*statusError](err)
	l.Release(err != nil && !answered)
	return err
}

func (o *outlet) deliver(ctx context.Context, row *rows.Row) error {
	body := o.spec.AppendRanked(nil, row)
	id := keyOf(o.spec.Stage.Plan.Name, body)
	for redialed := false; !o.isDone(id); {
		err := o.post(ctx, id, body)
		if err == nil {
			o.finish(id)
			break
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		died := hang.Died(err)
		if died && !redialed { // the endpoint is not to blame. A failure could move the shard, which gives the row another key
			redialed = true
			continue
		}
		tries, refused := o.fail(id), new(statusError)
		errors.As(err, &refused)
		pause := max(backoff(o.opener.firstPause, tries), refused.retryAfter)
		if o.sink.DeadLetters != "" && (refused.final() || tries >= o.sink.Attempts) {
			lost := o.deadLetter(ctx, row, id, body, tries, err)
			if lost == nil {
				o.finish(id)
				break
			}
			err = fmt.Errorf("%w, and the dead letter can't be written: %w", err, lost)
		} else if !died && tries < quietTries && pause <= time.Second && clock.Sleep(ctx, pause) {
			continue
		}
		o.pause(pause)
		return fmt.Errorf("%w (attempt %d to deliver the row to the webhook failed; retrying in %v)", err, tries, pause.Round(100*time.Millisecond))
	}
	return nil
}

// backoff returns the pause after a number of failures. It has jitter, so that shards don't all retry at once.
func backoff(first time.Duration, failures int) time.Duration {
	pause := min(first<<min(failures-1, 20), maxPause)
	return pause - rand.N(pause/4+1)
}

// deadLetter writes a row to the dead-letter topic.
func (o *outlet) deadLetter(ctx context.Context, row *rows.Row, id idempotencyKey, body []byte, tries int, why error) error {
	header := func(key, value string) crdt.Header { return crdt.Header{Key: key, Value: []byte(value)} }
	err := o.opener.letters.Send(ctx, log.Message{Topic: o.sink.DeadLetters, Partition: log.AnyPartition,
		Key: o.spec.AppendKey(nil, row.KeyValues), Value: body,
		Headers: []crdt.Header{header("job", o.spec.Stage.Plan.Name), header("target", o.sink.Target()), header("idempotency_key", id.String()),
			header("attempts", strconv.Itoa(tries)), header("reason", why.Error())}})
	if err == nil {
		o.opener.rejects.Add(o.spec, 1, "topic "+o.sink.DeadLetters, why.Error())
	}
	return err
}

// Commit implements emit.Outlet. A commit without rows comes before each new try of a batch, and so forgets nothing.
func (o *outlet) Commit(context.Context, string) error {
	if o.wrote {
		o.memory.Release()
		o.progress, o.wrote = newProgress(o.spec.Memory), false
	}
	return nil
}

// Close implements emit.Outlet.
func (o *outlet) Close() {
	if p := o.progress; p != nil && len(p.done)+len(p.failures) > 0 {
		o.opener.saveProgress(o.name(), p)
	}
	o.progress = nil
}
