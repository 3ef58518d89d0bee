package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/watershed-db/watershed/keyspace/clock"
	"github.com/watershed-db/watershed/keyspace/mutant"
)

const (
	// transactionTimeout is when the cluster itself ends a transaction whose writer is gone for good. Until then, consumers of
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
	// usualBatch bounds a batch, unless a single record is larger. Every topic accepts this size by default.
	usualBatch = 1_000_000
)

// Transactor writes records in transactions, each with a cursor that says how far the written records go. The cursor is the
// metadata of an offset that the transaction commits for the Transactor's own consumer group, so records and cursor are
// committed or aborted together. At most one Transactor of an id can write: NewTransactor fences all others.
//
// After an error of any method but Cursors the outcome is unknown, and the Transactor can't be used further: close it, create
// a new one, and read the cursor. It is not safe for concurrent use.
type Transactor struct {
	client   *Client
	id       string
	options  []kgo.Opt
	batch    int  // bytes in one batch
	implicit bool // the cluster adds partitions and groups to a transaction by itself
	cl       *kgo.Client
	queued   []part            // parts in flight, oldest first
	bytes    int               // of that
	lingers  int               // bytes of the newest parts, which the client may still hold back
	open     bool              // records were written that are not committed yet
	spoiled  bool              // a record of the open transaction was refused, so the others must not be committed
	cursors  map[string]string // the committed ones, by the topic that they lie beside; nil: not read yet
	early    *early            // the cursor that was sent ahead of the records; nil for none
	failed   int               // how often old cursors could not be removed
}

// ErrFenced says that another Transactor of the id has begun to write.
var ErrFenced = errors.New("another writer has taken over")

// NewTransactor returns the only Transactor of id that can write. Before it returns, it ends what another one has left open;
// what that one writes afterwards is refused.
func NewTransactor(ctx context.Context, client *Client, id string, logger hclog.Logger) (*Transactor, error) {
	return newTransactor(ctx, client, id, usualBatch, maxRecord, logger)
}

// NewRecordTransactor is NewTransactor for records without cursors. Batches have at most maxBatch bytes before compression.
func NewRecordTransactor(ctx context.Context, client *Client, id string, maxBatch int32, logger hclog.Logger) (*Transactor, error) {
	return newTransactor(ctx, client, id, math.MaxInt, maxBatch, logger)
}

func newTransactor(ctx context.Context, client *Client, id string, together int, maxBatch int32,
	logger hclog.Logger) (*Transactor, error) {
	opts, err := client.config.options()
	if err != nil {
		return nil, fmt.Errorf("kafka %s: %w", client.config, err)
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	implicit := client.addsImplicitly(ctx)
	versions := kversion.V3_9_0()
	if implicit {
		versions = kversion.Stable()
	}
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 5) // later versions name topics by id
	opts = append(opts,
		kgo.WithLogger(newClientLogger(logger)),
		kgo.MaxVersions(versions),
		kgo.DisableClientMetrics(), // a node has up to dozens of these clients
		kgo.TransactionalID(id),
		kgo.TransactionTimeout(transactionTimeout),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerBatchCompression(kgo.SnappyCompression()),
		kgo.ProducerBatchMaxBytes(maxBatch),
		kgo.ProducerLinger(linger),
		kgo.RetryTimeout(stepTimeout/3),
		kgo.RetryBackoffFn(func(fails int) time.Duration { return min(concurrentPause<<min(fails, 10)/2, maxBackoff) }),
		kgo.RecordPartitioner(partitioner{byKey: kgo.StickyKeyPartitioner(nil)}),
	)
	t := &Transactor{client: client, id: id, options: opts, batch: together, implicit: implicit}
	if err := t.claim(ctx); err != nil {
		return nil, err
	}
	return t, nil
}

// addsImplicitly reports whether the cluster has version 2 of the transaction protocol (KIP-890). That saves a writer two
// requests in each transaction, and gives each transaction its own epoch. Version 1 works everywhere, so an error counts as
// no.
func (c *Client) addsImplicitly(ctx context.Context) bool {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "watershed", "1"
	resp, err := req.RequestWith(ctx, c.cl)
	return err == nil && resp.FinalizedFeaturesEpoch >= 0 && slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "transaction.version" && f.MaxVersionLevel >= 2
	})
}

// claim opens the connections and fences every other producer of the id.
func (t *Transactor) claim(ctx context.Context) error {
	cl, err := kgo.NewClient(t.options...)
	if err != nil {
		return fmt.Errorf("begin to write as %s: %w", t.id, err)
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	if _, _, err := cl.ProducerID(ctx); err != nil {
		cl.Close()
		return fmt.Errorf("begin to write as %s: %w", t.id, asTransactorError(ctx, err))
	}
	t.cl = cl
	return nil
}

func stepContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, stepTimeout, fmt.Errorf("no answer within %s: %w", stepTimeout, context.DeadlineExceeded))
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
		return fmt.Errorf("%w: %w", ErrFenced, err)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return asLogError(err)
}

// Commit ends the open transaction, or one without records, and stores cursor beside partition 0 of topic, or of CursorTopic. When it
// returns nil, records and cursor are committed.
func (t *Transactor) Commit(ctx context.Context, topic, cursor string) error {
	if err := t.flush(ctx); err != nil {
		return err
	}
	if t.spoiled {
		return fmt.Errorf("commit a transaction of %s: some of its records were refused", t.id)
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	if mutant.On("cursor-behind") && t.open {
		if err := t.cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return err
		}
		t.open = false
	}
	c, err := t.stage(ctx, topic, cursor)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.client.apart.Store(false) // somebody has deleted CursorTopic
	}
	if err != nil {
		return fmt.Errorf("commit the cursor of %s: %w", t.id, asTransactorError(ctx, err))
	}
	if !t.open {
		err = t.commitAlone(ctx, c.id, c.epoch, c.beside[0], cursor)
	} else if err = t.cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
		err = fmt.Errorf("commit a transaction of %s: %w", t.id, asTransactorError(ctx, err))
	}
	if err == nil {
		t.open = false
		t.moved(ctx, c.beside, cursor)
	}
	return err
}

// CommitRecords ends the open transaction, if there is one, without a cursor. When it returns nil, the records are committed.
func (t *Transactor) CommitRecords(ctx context.Context) error {
	if err := t.flush(ctx); err != nil {
		return err
	}
	if t.spoiled {
		return fmt.Errorf("commit a transaction of %s: some of its records were refused", t.id)
	}
	if !t.open {
		return nil
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	if err := t.cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("commit a transaction of %s: %w", t.id, asTransactorError(ctx, err))
	}
	t.open = false
	return nil
}

// commitAlone ends a transaction that holds only a cursor. The client does not know of this transaction, and the cluster may
// have raised the producer's epoch with it. So commitAlone opens a new client, and checks that the cursor is the one written.
func (t *Transactor) commitAlone(ctx context.Context, id int64, epoch int16, topic, cursor string) error {
	if err := t.end(ctx, id, epoch); err != nil {
		return fmt.Errorf("commit the cursor of %s: %w", t.id, asTransactorError(ctx, err))
	}
	t.cl.Close()
	if err := t.claim(ctx); err != nil {
		return err
	}
	found, err := t.Cursors(ctx)
	if err == nil && found[topic] != cursor {
		err = fmt.Errorf("commit the cursor of %s: %w", t.id, ErrFenced)
	}
	return err
}

// concurrently retries while the cluster is still ending the previous transaction.
func concurrently(ctx context.Context, try func() error) error {
	for {
		err := try()
		if !errors.Is(err, kerr.ConcurrentTransactions) || !clock.Sleep(ctx, concurrentPause) {
			return err
		}
	}
}

func (t *Transactor) addGroup(ctx context.Context, id int64, epoch int16) error {
	return concurrently(ctx, func() error {
		req := kmsg.NewPtrAddOffsetsToTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.id, id, epoch, t.id
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

func (t *Transactor) end(ctx context.Context, id int64, epoch int16) error {
	return concurrently(ctx, func() error {
		req := kmsg.NewPtrEndTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = t.id, id, epoch, true
		resp, err := req.RequestWith(ctx, t.cl)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// abort aborts what is not committed, since consumers wait for open transactions. If that takes too long, the next Transactor
// of the id does it.
func (t *Transactor) abort() {
	ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
	defer cancel()
	t.open, t.spoiled = false, true
	err := t.cl.AbortBufferedRecords(ctx)
	if err == nil {
		err = t.cl.EndTransaction(ctx, kgo.TryAbort)
	}
	if err != nil {
		t.cl.Close()
	}
}

// Close aborts what is not committed. It can be called twice.
func (t *Transactor) Close() {
	t.takeEarly()
	if t.open {
		t.abort()
	}
	t.forget()
	t.cl.Close()
}
