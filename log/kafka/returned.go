package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/watershed-db/watershed/internal/lists"
)

// recheckWithin bounds the wait for a broker that has just started to list its producers.
const recheckWithin = 10 * time.Second

// recheck is the wait of a Transactor between two transactions for a broker's return. That broker may have skipped the markers of the
// Transactor's commits, and on a quiet topic no later commit would release the consumers.
type recheck struct {
	unbegun func() bool   // calls it off, unless a broker has returned
	resumed chan struct{} // closed when the Transactor is needed again
	cancel  context.CancelFunc
	done    chan struct{}
}

// rest hands the Transactor to a recheck, if it is between two transactions. Whoever uses it next calls resume first.
func (t *Transactor) rest() {
	if t.recheck != nil || t.err != nil || t.open || len(t.queued) > 0 || len(t.routes) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &recheck{resumed: make(chan struct{}), cancel: cancel, done: make(chan struct{})}
	t.recheck = r
	r.unbegun = context.AfterFunc(t.untilReturn, func() {
		defer close(r.done)
		for {
			t.untilReturn = t.client.config.connections.untilReturn()
			if err := t.commitAgain(ctx); err != nil {
				t.err = fmt.Errorf("end a hanging transaction of transactional id %s: %w", t.id, err)
				return
			}
			select {
			case <-t.untilReturn.Done():
			case <-r.resumed:
				return
			}
		}
	})
}

// resume takes the Transactor back from its recheck. If ctx ends while that writes markers, the Transactor fails.
func (t *Transactor) resume(ctx context.Context) {
	r := t.recheck
	if r == nil {
		return
	}
	defer r.cancel()
	if !r.unbegun() {
		close(r.resumed)
		defer context.AfterFunc(ctx, r.cancel)()
		<-r.done
	}
	t.recheck = nil
}

// commitAgain writes commit markers wherever the Transactor's records are in an open transaction. All of its transactions were
// committed, since any other outcome ends a Transactor.
func (t *Transactor) commitAgain(ctx context.Context) error {
	ctx, cancel := stepContext(ctx)
	defer cancel()
	var partitions kadm.TopicsSet
	for p, epoch := range t.openPartitions(ctx, lists.SortedKeys(t.routes), recheckWithin) {
		if t.wrote(epoch) {
			partitions.Add(p.Topic, p.Index)
		}
	}
	if len(partitions) == 0 {
		return nil
	}
	t.logger.Info("a committed transaction is still open after a broker's return; its marker is written again", "id", t.id, "topics", partitions.Topics())
	return asTransactorError(ctx, t.writeMarkers(ctx, partitions, true))
}

// wrote reports whether an epoch of the current producer id is this Transactor's, and not a predecessor's or a successor's.
func (t *Transactor) wrote(epoch int16) bool {
	return epoch <= t.epoch && (t.producer != t.began.producer || epoch >= t.began.epoch)
}
