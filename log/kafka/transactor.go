package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// transactionTimeout is when, by default, the cluster ends a transaction whose writer is gone for good. Until then, consumers of
	// committed records wait for it. A successor of the writer ends it at once.
	transactionTimeout = 5 * time.Minute
	// stepTimeout bounds each step of a Transactor.
	stepTimeout = 30 * time.Second
	// abortTimeout bounds the attempt to abort an open transaction when a Transactor is closed.
	abortTimeout = 2 * time.Second
	// concurrentPause is the pause between two tries while the cluster is still ending the previous transaction.
	concurrentPause = 20 * time.Millisecond
	// maxRecord bounds a record before compression. It is far above what topics accept, so that a topic's settings alone
	// decide.
	maxRecord = 64 << 20
	// usualBatch bounds the records that are queued and on their way, unless a single one is larger. Every topic accepts this size by default.
	usualBatch = 1_000_000
)

// Transactor writes records in transactions, each with a cursor that says how far the written records go. The cursor is the
// metadata of an offset that the transaction commits for the Transactor's own consumer group, so records and cursor are
// committed or aborted together. At most one Transactor of an id can write: NewTransactor fences all others.
//
// A Transactor is only an id, an epoch and sequence numbers. It sends its own requests over connections that all Transactors of a Client
// share, so there can be any number of them. Only NewTransactor asks for an epoch: a new one aborts what the open transaction has so far,
// and would fence a successor.
//
// After an error of any method but Cursors the outcome is unknown, and the Transactor fails from then on: close it, create
// a new one, and read the cursor. It is not safe for concurrent use.
type Transactor struct {
	identity
	client  *Client
	shared  *shared
	cl      *kgo.Client // for requests to coordinators
	logger  hclog.Logger
	fill    int // bytes in one flight
	largest int // bytes in one record

	coordinator *kgo.Broker // of the transactions; nil until sendEnd needs it

	routes map[string]*route // by topic
	queued []*batch          // for the next flight
	bytes  int               // of that
	flight *flight           // the last one, until it is known to have succeeded
	open   bool              // the cluster may have a transaction that is not ended
	err    error             // the first failure

	placed, committed map[log.Partition]log.Span // the offsets of the open transaction's records, and of the last one's

	cursors    map[string]string // the committed ones, by the topic that they lie beside; nil: not read yet
	prefetched *prefetchedCursor // the cursor that was sent ahead of the records; nil for none
	inherited  *stamp            // of the last cursor of earlier Transactors; nil: not read yet
	first      bool              // there were none with this producer id
	examined   []string          // the topics in which none of their transactions hangs
	failed     int               // how often old cursors could not be removed

	began         identity        // the first one that it had
	lastCommitted bool            // the coordinator has said that the last transaction before it was committed
	untilReturn   context.Context // ends when a broker returns that may have skipped its markers
	recheck       *recheck        // not nil while that may use the Transactor
}

// identity is what the cluster knows a writer by.
type identity struct {
	id       string
	producer int64
	epoch    int16
}

// NewTransactor returns the only Transactor of id that can write. Before it returns, it ends what another one has left open;
// what that one writes afterwards is refused. Close client after the Transactor.
func NewTransactor(ctx context.Context, client *Client, id string, logger hclog.Logger) (*Transactor, error) {
	return newTransactor(ctx, client, id, usualBatch/2, maxRecord, logger)
}

// NewRecordTransactor is NewTransactor for records without cursors. Batches have at most maxBatch bytes before compression.
// Its EndHanging always aborts, so the caller must continue after the committed records that it finds then.
func NewRecordTransactor(ctx context.Context, client *Client, id string, maxBatch int32, logger hclog.Logger) (*Transactor, error) {
	t, err := newTransactor(ctx, client, id, int(maxBatch), int(maxBatch), logger)
	if err != nil {
		return nil, err
	}
	t.cursors, t.inherited = map[string]string{}, new(noCursor)
	return t, nil
}

func newTransactor(ctx context.Context, client *Client, id string, fill, largest int, logger hclog.Logger) (*Transactor, error) {
	ctx, cancel := stepContext(ctx)
	defer cancel()
	t := &Transactor{identity: identity{id: id}, client: client, shared: client.shared(ctx), logger: logger, fill: fill, largest: largest,
		routes: make(map[string]*route), placed: map[log.Partition]log.Span{}, committed: map[log.Partition]log.Span{}}
	if err := t.initProducer(ctx); err != nil {
		return nil, fmt.Errorf("initialize the producer with transactional id %s: %w", id, asTransactorError(ctx, err))
	}
	t.began, t.untilReturn = t.identity, client.config.connections.untilReturn()
	return t, nil
}

// initProducer gets a new epoch, and so fences every other producer of the id.
func (t *Transactor) initProducer(ctx context.Context) (err error) {
	t.cl, err = t.shared.next()
	if err != nil {
		return err
	}
	committed, err := t.lastCommit(ctx)
	if err != nil {
		return err
	}
	timeout := cmp.Or(t.client.config.TransactionTimeout, transactionTimeout)
	return retryWhileConcurrent(ctx, func() error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = &t.id, int32(timeout.Milliseconds())
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return err
		}
		if resp.ErrorCode == kerr.InvalidTransactionTimeout.Code {
			return fmt.Errorf("%w (lower kafka.transaction_timeout, which is %s)", kerr.InvalidTransactionTimeout, timeout)
		}
		t.producer, t.epoch = resp.ProducerID, resp.ProducerEpoch
		t.first = t.epoch == 0
		t.lastCommitted = committed == identity{id: t.id, producer: t.producer, epoch: t.epoch - 1} // else somebody came in between
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

var errStepTimeout = fmt.Errorf("no response from Kafka within %s: %w", stepTimeout, context.DeadlineExceeded)

func stepContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, stepTimeout, errStepTimeout)
}

// asTransactorError wraps an error in the one of package log or this package that stands for it, and says why a wait has
// ended.
func asTransactorError(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case refused(err):
		return fmt.Errorf("%w: %w", ErrRefused, err)
	case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch):
		return fmt.Errorf("%w: %w", log.ErrFenced, err)
	case errors.Is(err, kerr.OffsetMetadataTooLarge):
		return fmt.Errorf("%w: %w", log.ErrCursorTooLarge, err)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return asLogError(err)
}

// step does something with the transaction's records, unless anything has failed before. So no commit follows a record that may be missing.
func (t *Transactor) step(ctx context.Context, do func(context.Context) error) error {
	t.resume(ctx)
	if t.err == nil {
		t.err = context.Cause(ctx)
	}
	if t.err == nil {
		t.err = asTransactorError(ctx, do(ctx))
	}
	return t.err
}

// Commit implements log.Transactor. It stores the cursor beside partition 0 of its topic, or of CursorTopic.
func (t *Transactor) Commit(ctx context.Context, c log.Cursor) error {
	defer t.rest()
	if err := t.step(ctx, t.flush); err != nil {
		return err
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	beside, err := t.stage(ctx, c.Topic, c.Text)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.client.usesCursorTopic.Store(false) // somebody has deleted CursorTopic
	}
	if err != nil {
		t.err = fmt.Errorf("commit the sink's position for transactional id %s: %w", t.id, asTransactorError(ctx, err))
		return t.err
	}
	if err := t.commit(ctx); err != nil {
		return err
	}
	t.cursorCommitted(ctx, beside, c.Text)
	return nil
}

// CommitRecords ends the open transaction, if there is one, without a cursor. When it returns nil, the records are committed.
func (t *Transactor) CommitRecords(ctx context.Context) error {
	defer t.rest()
	if err := t.step(ctx, t.flush); err != nil || !t.open {
		return err
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	return t.commit(ctx)
}

func (t *Transactor) commit(ctx context.Context) error {
	if err := t.end(ctx, true); err != nil {
		t.err = fmt.Errorf("commit a transaction of %s: %w", t.id, asTransactorError(ctx, err))
		return t.err
	}
	t.committed, t.placed = t.placed, t.committed
	clear(t.placed)
	return nil
}

// Committed implements log.OffsetReporter.
func (t *Transactor) Committed() map[log.Partition]log.Span { return t.committed }

// retryWhileConcurrent retries while the cluster is still ending the previous transaction.
func retryWhileConcurrent(ctx context.Context, try func() error) error {
	for pause := (clock.Backoff{First: concurrentPause / 2, Last: 10 * concurrentPause}); ; {
		err := try()
		if !errors.Is(err, kerr.ConcurrentTransactions) || !pause.Sleep(ctx) {
			return err
		}
	}
}

func (t *Transactor) addGroup(ctx context.Context) error {
	return retryWhileConcurrent(ctx, func() error {
		req := kmsg.NewPtrAddOffsetsToTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.id, t.producer, t.epoch, t.id
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// end commits or aborts the open transaction. With version 2 of the protocol, the answer has the identity for the next one.
func (t *Transactor) end(ctx context.Context, commit bool) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = t.id, t.producer, t.epoch, commit
	var resp *kmsg.EndTxnResponse
	err := retryWhileConcurrent(ctx, func() (err error) {
		if resp, err = t.sendEnd(ctx, req); err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err != nil {
		return err
	}
	renewed := resp.ProducerID >= 0 && (resp.ProducerID != t.producer || resp.ProducerEpoch != t.epoch)
	if renewed {
		t.producer, t.epoch = resp.ProducerID, resp.ProducerEpoch
	}
	for _, r := range t.routes {
		for i := range r.partitions {
			r.partitions[i].added = false
			if renewed {
				r.partitions[i].sequence = 0
			}
		}
	}
	t.open = false
	return nil
}

var errClosed = errors.New("the transactional Kafka producer is closed")

// Close aborts what is not committed, since consumers wait for open transactions. If that takes too long, the next Transactor of the id does
// it. Close can be called twice.
func (t *Transactor) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
	defer cancel()
	if t.recheck != nil {
		t.recheck.cancel()
		t.resume(ctx)
	}
	// Without a cursor that arrived there are no records. An abort would only make the coordinator forget the last commit; see lastCommit.
	abort := t.open && !errors.Is(t.err, log.ErrFenced) && !errors.Is(t.err, errCursorUnanswered)
	if f := t.flight; f != nil {
		f.stop()
		defer context.AfterFunc(ctx, f.drop)()
		<-f.done
		// With version 1 of the protocol, records that arrive after the abort would begin a transaction that nothing ends.
		abort = abort && (t.shared.implicit || !f.unanswered.Load())
	}
	if t.takePrefetched(ctx); abort {
		if err := t.end(ctx, false); err != nil {
			t.logger.Debug("a transaction is left to the next writer", "id", t.id, "error", err)
		}
	}
	t.open, t.flight, t.queued, t.routes, t.err = false, nil, nil, nil, errClosed
}
