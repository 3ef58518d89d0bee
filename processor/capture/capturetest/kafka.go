package capturetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
)

// Kafka is a region's log in memory, with one transactional id.
type Kafka struct {
	mu      sync.Mutex
	Topics  map[string][]Record
	Starts  map[string]int64 // the first offsets
	Cursor  []log.Cursor
	Writer  log.Transactor // the latest
	Largest int            // bytes of a transaction
	// Fault is asked before each commit whether it fails, and whether it has taken effect all the same.
	Fault func(k *Kafka) (fails, commits bool)
}

// Record is one of a table, or the end of a transaction.
type Record struct {
	topic         string
	Op            string
	Before, After map[string]json.RawMessage
	Source        struct {
		Position string
		Time     int64 `json:"ts_ms"`
	}
	Time   int64 `json:"ts_ms"`
	Tables []struct{ Topic, Position string }
}

func newKafka() *Kafka { return &Kafka{Topics: map[string][]Record{}, Starts: map[string]int64{}} }

// With calls do, which may use the fields.
func (k *Kafka) With(do func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	do()
}

// Cluster implements capture.Topics.
func (k *Kafka) Cluster(context.Context) (string, error) { return "", nil }

// MakeCaptureTopic implements capture.Topics.
func (k *Kafka) MakeCaptureTopic(_ context.Context, name string) error {
	k.With(func() { k.Topics[name] = []Record{} })
	return nil
}

// Describe implements capture.Topics.
func (k *Kafka) Describe(_ context.Context, names ...string) (map[string]log.Topic, error) {
	known := map[string]log.Topic{}
	k.With(func() {
		for _, name := range names {
			if k.Topics[name] != nil {
				known[name] = log.Topic{Name: name, Partitions: 1}
			}
		}
	})
	return known, nil
}

// Spans implements capture.Topics.
func (k *Kafka) Spans(_ context.Context, names ...string) (map[log.Partition]log.Span, error) {
	spans := map[log.Partition]log.Span{}
	k.With(func() {
		for _, name := range names {
			spans[log.Partition{Topic: name}] = log.Span{Start: k.Starts[name], End: int64(len(k.Topics[name]))}
		}
	})
	return spans, nil
}

// Transact implements capture.Topics.
func (k *Kafka) Transact(context.Context, string, hclog.Logger) (log.Transactor, error) {
	t := &transactor{Kafka: k}
	k.With(func() { k.Writer = t })
	return t, nil
}

type transactor struct {
	*Kafka
	open []Record
	size int
}

func (t *transactor) Cursors(context.Context) (cursors []log.Cursor, _ error) {
	t.With(func() { cursors = t.Cursor })
	return cursors, nil
}

func (t *transactor) PrefetchCursor(context.Context, log.Cursor) {}
func (t *transactor) Close()                                     {}

func (t *transactor) Write(_ context.Context, messages []log.Message) error {
	for _, m := range messages {
		r := Record{topic: m.Topic}
		if err := json.Unmarshal(m.Value, &r); err != nil {
			panic(fmt.Sprintf("%s: %v", m.Value, err))
		}
		t.open, t.size = append(t.open, r), t.size+len(m.Value)
	}
	return nil
}

func (t *transactor) Commit(_ context.Context, c log.Cursor) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Writer != t {
		return log.ErrFenced
	}
	fails, commits := false, true
	if t.Fault != nil {
		fails, commits = t.Fault(t.Kafka)
	}
	if commits || !fails {
		for _, r := range t.open {
			t.Topics[r.topic] = append(t.Topics[r.topic], r)
		}
		t.Cursor, t.Largest = []log.Cursor{c}, max(t.Largest, t.size)
	}
	t.open, t.size = nil, 0
	if fails {
		return errors.New("the broker has gone")
	}
	return nil
}

// Records returns those that a topic still has.
func (k *Kafka) Records(topic string) (records []Record) {
	k.With(func() { records = k.kept(topic) })
	return records
}

// kept is Records for a caller that has the lock.
func (k *Kafka) kept(topic string) []Record { return k.Topics[topic][k.Starts[topic]:] }

// Count returns how many records of a topic have an op.
func (k *Kafka) Count(topic, op string) (n int) {
	for _, r := range k.Records(topic) {
		if r.Op == op {
			n++
		}
	}
	return n
}
