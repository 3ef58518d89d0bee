package postgres_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/log"
)

// kafka is a region's log in memory, with one transactional id.
type kafka struct {
	mu      sync.Mutex
	topics  map[string][]record
	starts  map[string]int64
	cursor  []log.Cursor
	writer  *transactor
	largest int // bytes of a transaction
	// fault is asked before each commit whether it fails, and whether it has taken effect all the same.
	fault func(k *kafka) (fails, commits bool)
}

// record is one of a table, or the end of a transaction.
type record struct {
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

func newKafka() *kafka { return &kafka{topics: map[string][]record{}, starts: map[string]int64{}} }

func (k *kafka) with(do func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	do()
}

func (k *kafka) Cluster(context.Context) (string, error) { return "", nil }

func (k *kafka) MakeCaptureTopic(_ context.Context, name string) error {
	k.with(func() { k.topics[name] = []record{} })
	return nil
}

func (k *kafka) Describe(_ context.Context, names ...string) (map[string]log.Topic, error) {
	known := map[string]log.Topic{}
	k.with(func() {
		for _, name := range names {
			if k.topics[name] != nil {
				known[name] = log.Topic{Name: name, Partitions: 1}
			}
		}
	})
	return known, nil
}

func (k *kafka) Spans(_ context.Context, names ...string) (map[log.Partition]log.Span, error) {
	spans := map[log.Partition]log.Span{}
	k.with(func() {
		for _, name := range names {
			spans[log.Partition{Topic: name}] = log.Span{Start: k.starts[name], End: int64(len(k.topics[name]))}
		}
	})
	return spans, nil
}

func (k *kafka) Transact(context.Context, string, hclog.Logger) (log.Transactor, error) {
	t := &transactor{kafka: k}
	k.with(func() { k.writer = t })
	return t, nil
}

type transactor struct {
	*kafka
	open []record
	size int
}

func (t *transactor) Cursors(context.Context) (cursors []log.Cursor, _ error) {
	t.with(func() { cursors = t.cursor })
	return cursors, nil
}

func (t *transactor) PrefetchCursor(context.Context, log.Cursor) {}
func (t *transactor) Close()                                     {}

func (t *transactor) Write(_ context.Context, messages []log.Message) error {
	for _, m := range messages {
		r := record{topic: m.Topic}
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
	if t.writer != t {
		return log.ErrFenced
	}
	fails, commits := false, true
	if t.fault != nil {
		fails, commits = t.fault(t.kafka)
	}
	if commits || !fails {
		for _, r := range t.open {
			t.topics[r.topic] = append(t.topics[r.topic], r)
		}
		t.cursor, t.largest = []log.Cursor{c}, max(t.largest, t.size)
	}
	t.open, t.size = nil, 0
	if fails {
		return errors.New("the broker has gone")
	}
	return nil
}

func (k *kafka) records(topic string) (records []record) {
	k.with(func() { records = k.topics[topic][k.starts[topic]:] })
	return records
}

// count returns how many records of a topic have an op.
func (k *kafka) count(topic, op string) (n int) {
	for _, r := range k.records(topic) {
		if r.Op == op {
			n++
		}
	}
	return n
}

// replica is a table as a job has it. All tables have the key id.
type replica struct {
	versions map[string]version
	swept    captured.Rank
	last     string // the greatest position
}

type version struct {
	rank captured.Rank
	row  map[string]json.RawMessage // nil for a delete
}

func (t *replica) apply(r record) {
	at, _ := captured.CutPosition(r.Source.Position)
	t.last = max(t.last, r.Source.Position)
	if r.Op == "t" {
		if at.Rank.Compare(t.swept) > 0 {
			t.swept = at.Rank
		}
		return
	}
	id, row := string(r.Before["id"])+string(r.After["id"]), maps.Clone(r.After)
	for name, value := range row {
		if old := t.versions[id].row[name]; strings.Contains(string(value), special.Placeholder) && old != nil {
			row[name] = old
		}
	}
	if at.Rank.Compare(t.versions[id].rank) >= 0 {
		t.versions[id] = version{at.Rank, row}
	}
}

func (t *replica) rows() (rows []map[string]json.RawMessage) {
	for _, v := range t.versions {
		if v.row != nil && v.rank.Compare(t.swept) >= 0 {
			rows = append(rows, v.row)
		}
	}
	return rows
}

// replay returns a table's rows in JSON, sorted, and whether they are announced as whole.
func replay(table captured.Table, logs ...*kafka) (rows []string, whole bool) {
	t, announced := &replica{versions: map[string]version{}}, ""
	for _, k := range logs {
		for _, end := range k.records(table.Target.Topic()) {
			for _, a := range end.Tables {
				if a.Topic == table.Topic() {
					announced = max(announced, a.Position)
				}
			}
		}
		for _, r := range k.records(table.Topic()) {
			t.apply(r)
		}
	}
	for _, row := range t.rows() {
		text, _ := json.Marshal(row)
		rows = append(rows, string(text))
	}
	slices.Sort(rows)
	return rows, t.isWhole(announced)
}

func (t *replica) isWhole(announced string) bool {
	position, streams := strings.CutSuffix(announced, captured.Streaming)
	at, _ := captured.CutPosition(position)
	return streams && (position == t.last || (t.last == "" && at.Count == 0))
}
