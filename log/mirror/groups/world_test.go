package groups

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

const sinkTopic = "rows"

// broker is a Cluster in memory. A record without a value stands for a transaction marker.
type broker struct {
	mu      sync.Mutex
	topics  map[string][][]log.Record
	id      byte  // of the sink's topic
	cuts    int32 // how often it was truncated
	start   int64
	commits map[string]map[log.Partition]kafka.Commit
	members map[string]bool
	shares  map[string][]string // the topics of each share group
	hidden  string              // a group that the mirror may not describe
	refusal error               // of new topics
	down    bool
	fetched int // records of the sink's topic
}

func (b *broker) lock() (unlock func()) {
	b.mu.Lock()
	return b.mu.Unlock
}

func (b *broker) connect() (Cluster, error) {
	if b.down {
		return nil, errors.New("down")
	}
	return b, nil
}

func (b *broker) Spans(_ context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	defer b.lock()()
	spans := map[log.Partition]log.Span{}
	for p, records := range b.topics[topics[0]] {
		spans[log.Partition{Topic: topics[0], Index: int32(p)}] = log.Span{Start: b.start, End: int64(len(records))}
	}
	return spans, nil
}

func (b *broker) Ends(_ context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	defer b.lock()()
	ends := map[log.Partition]log.End{}
	for _, p := range partitions {
		ends[p] = log.End{Written: int64(len(b.topics[p.Topic][p.Index]))}
	}
	return ends, nil
}

func (b *broker) Fetch(_ context.Context, p log.Partition, offset int64, _ int32) ([]log.Record, int64, error) {
	defer b.lock()()
	records := b.topics[p.Topic][p.Index][offset:]
	records = records[:min(len(records), 20)]
	if p.Topic == sinkTopic {
		b.fetched += len(records)
	}
	return lists.Filter(records, func(r log.Record) bool { return r.Value != nil }), offset + int64(len(records)), nil
}

func (b *broker) Inspect(_ context.Context, earlier map[string]log.Extent) (map[string]log.Inspection, error) {
	now := log.Inspection{Extent: log.Extent{ID: log.TopicID{1, b.id}, Marks: []log.Mark{{Epoch: b.cuts}}}}
	if earlier[sinkTopic].ID.Contradicts(now.ID) {
		now.Loss = log.ErrTopicReplaced
	} else if marks := earlier[sinkTopic].Marks; marks != nil && marks[0].Epoch != b.cuts {
		now.Loss = log.ErrTruncated
	}
	return map[string]log.Inspection{sinkTopic: now}, nil
}

func (b *broker) Groups(context.Context) ([]string, error) {
	defer b.lock()()
	return lists.Filter(lists.SortedKeys(b.commits), func(name string) bool { return name != b.hidden }), nil
}

func (b *broker) ShareGroups(context.Context) (map[string][]string, error) {
	defer b.lock()()
	return maps.Clone(b.shares), nil
}

func (b *broker) Commits(_ context.Context, groups ...string) map[string]kafka.GroupCommits {
	defer b.lock()()
	out := map[string]kafka.GroupCommits{}
	for _, g := range groups {
		out[g] = kafka.GroupCommits{Commits: maps.Clone(b.commits[g])}
		if g == b.hidden {
			out[g] = kafka.GroupCommits{Err: errors.New("not authorized for group " + g)}
		}
	}
	return out
}

func (b *broker) Active(context.Context, ...string) map[string]bool { return b.members }

func (b *broker) CommitFor(_ context.Context, group, _ string, to []int64, metadata string) error {
	if b.members[group] {
		return kafka.ErrGroupActive
	}
	for p, at := range to {
		b.commit(group, p, kafka.Commit{Offset: at, Metadata: metadata})
	}
	return nil
}

func (b *broker) commit(group string, p int, c kafka.Commit) {
	defer b.lock()()
	if b.commits[group] == nil {
		b.commits[group] = map[log.Partition]kafka.Commit{}
	}
	b.commits[group][log.Partition{Topic: sinkTopic, Index: int32(p)}] = c
}

func (b *broker) committed(group string) commits {
	return commitsOn(sinkTopic, b.Commits(context.Background(), group)[group])
}

func (b *broker) CreateTopic(_ context.Context, name string, partitions int32, _ int16, _ map[string]string) (bool, error) {
	defer b.lock()()
	if b.refusal != nil {
		return false, b.refusal
	}
	if b.topics[name] == nil {
		b.topics[name] = make([][]log.Record, partitions)
	}
	return true, nil
}

func (b *broker) Append(_ context.Context, m log.Message) error {
	defer b.lock()()
	records := &b.topics[m.Topic][m.Partition]
	*records = append(*records, log.Record{Offset: int64(len(*records)), Key: m.Key, Value: m.Value, Headers: m.Headers})
	return nil
}

// world is two regions that write the same changes, each at its own pace and in its own order. A change's value is its number.
type world struct {
	*testing.T
	random  *rand.Rand
	keys    int   // of upserts; 0 for appends
	changes []int // the row of each
	us, eu  *site
	now     time.Time
}

// site is a region: its broker, its Nodes, and its mirror.
type site struct {
	*broker
	w        *world
	name     crdt.RegionID
	other    *site
	written  int // changes
	barriers int
	restated []crossing
	outputs  Outputs
	problem  string // as last announced
	term     *term
	mirror   *topic
}

func newWorld(t *testing.T, seed uint64, keys int) *world {
	w := &world{T: t, random: rand.New(rand.NewPCG(seed, 0)), keys: keys, now: time.Now()}
	w.us, w.eu = &site{w: w, name: "us"}, &site{w: w, name: "eu"}
	w.us.other, w.eu.other = w.eu, w.us
	for _, s := range w.sites() {
		s.broker = &broker{topics: map[string][][]log.Record{}, members: map[string]bool{}}
		s.outputs = Outputs{Sinks: []Sink{{sinkTopic, keys > 0}}}
		s.recreate()
	}
	w.us.restart()
	w.eu.restart()
	return w
}

func (w *world) sites() []*site { return []*site{w.us, w.eu} }

func (s *site) recreate() {
	s.id++
	s.written, s.commits = 0, map[string]map[log.Partition]kafka.Commit{}
	s.topics[sinkTopic] = make([][]log.Record, 1+s.w.random.IntN(4))
}

// truncate loses all records of the sink's topic, but neither its ID nor the commits.
func (s *site) truncate() {
	s.cuts++
	s.written = 0
	clear(s.topics[sinkTopic])
}

func (s *site) translator() *Translator {
	return New(Config{Deployment: "d", Region: s.name, Origin: s.other.name, Local: s.connect, Remote: s.other.connect, Nodes: s, Interval: time.Second,
		Groups: []string{"*"}})
}

// restart replaces the mirror by one that has only what was stored.
func (s *site) restart() {
	t := s.translator()
	var last report
	var pairings []pairing
	_, _ = t.load(s.w.Context(), reportPartition, &last) // without them it must still be safe
	_, _ = t.load(s.w.Context(), pairingsPartition, &pairings)
	s.term = newTerm(t, last.Groups, pairings)
	s.mirror = s.term.open(Sink{sinkTopic, s.w.keys > 0})
}

func (s *site) Outputs(context.Context) (Outputs, error) {
	defer s.lock()()
	return s.outputs, nil
}

func (s *site) Announce(_ context.Context, problem string) error {
	defer s.lock()()
	s.problem = problem
	return nil
}

func (s *site) Barrier(string, bool) Barrier {
	defer s.lock()()
	s.barriers++
	goal := s.written
	return func(context.Context) (Passage, error) {
		if s.other.written < goal {
			return Passage{WaitsFor: "records"}, nil
		}
		return Passage{}, nil
	}
}

func (s *site) Restate(_ context.Context, _, _ string, origin, local []int64) error {
	s.restated = append(s.restated, crossing{origin, local})
	return nil
}

func (w *world) change(n int) {
	for range n {
		row := len(w.changes)
		if w.keys > 0 {
			row = w.random.IntN(w.keys)
		}
		w.changes = append(w.changes, row)
	}
}

// write commits one batch, with the last version of each row among the next n changes.
func (s *site) write(n int) {
	last, partitions := map[int]int{}, len(s.topics[sinkTopic])
	for end := min(s.written+n, len(s.w.changes)); s.written < end; s.written++ {
		last[s.w.changes[s.written]] = s.written
	}
	rows := lists.SortedKeys(last)
	s.w.random.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	for _, row := range rows {
		key := []byte(strconv.Itoa(row))
		_ = s.Append(s.w.Context(), log.Message{Topic: sinkTopic, Partition: int32(row % partitions), Key: key,
			Value: []byte(strconv.Itoa(last[row])), Headers: []crdt.Header{{Key: rowHeader, Value: key}}})
	}
	for p := range min(partitions, len(rows)) {
		_ = s.Append(s.w.Context(), log.Message{Topic: sinkTopic, Partition: int32(p)})
	}
}

// flow makes some changes, which both regions write.
func (w *world) flow(n int) {
	w.change(n)
	w.us.write(len(w.changes))
	w.eu.write(len(w.changes))
}

// round is one interval of the mirror. Its errors are those of a broker that is down.
func (s *site) round() {
	ctx := s.w.Context()
	_ = s.term.findGroups(ctx, true)
	s.mirror.round(ctx, s.term.readersOf(sinkTopic), s.w.now)
	s.term.publish(s.mirror)
	r, pairings := s.term.snapshot(s.w.now)
	value, _ := encode(r)
	_ = s.term.store(ctx, reportPartition, value)
	if s.w.random.IntN(storeRounds) == 0 {
		_ = s.term.store(ctx, pairingsPartition, encodePairings(pairings))
	}
}

func (w *world) pass(seconds int) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		w.us.round()
		w.eu.round()
	}
}

// passAlone is pass while the other region's mirror is down.
func (s *site) passAlone(seconds int) {
	for range seconds {
		s.w.now = s.w.now.Add(time.Second)
		s.round()
	}
}

func (s *site) wantState(want State) {
	s.w.Helper()
	if list, _ := Read(s.w.Context(), s, "d", s.other.name, s.w.now); len(list) != 1 || list[0].State != want {
		s.w.Fatalf("%s reports %+v, want %s", s.name, list, want)
	}
}

// consumer is an application in the group app. Like librdkafka, it commits only where it has got a record.
type consumer struct {
	rows    map[int]int // the last value of each
	newest  map[int]int // the highest
	repeats int
}

func newConsumer() *consumer { return &consumer{rows: map[int]int{}, newest: map[int]int{}} }

func parse(r log.Record) (row, value int) {
	row, _ = strconv.Atoi(string(r.Key))
	value, _ = strconv.Atoi(string(r.Value))
	return row, value
}

func (c *consumer) has(row, value int) bool {
	newest, ok := c.newest[row]
	return ok && newest >= value
}

// readPartition reads up to the first record whose value is not below a limit.
func (c *consumer) readPartition(s *site, p, below int) {
	for _, r := range s.topics[sinkTopic][p][s.committed("app")[int32(p)].Offset:] {
		row, value := parse(r)
		if r.Value == nil {
			continue
		} else if value >= below {
			return
		}
		if c.has(row, value) {
			c.repeats++
		}
		c.rows[row], c.newest[row] = value, max(value, c.newest[row])
		s.commit("app", p, kafka.Commit{Offset: r.Offset + 1})
	}
}

func (c *consumer) read(s *site, below int) {
	for p := range s.topics[sinkTopic] {
		c.readPartition(s, p, below)
	}
}

// finish reads to the end, after which the consumer must have all rows, with at most so many more repeats.
func (c *consumer) finish(s *site, repeats int) {
	s.w.Helper()
	c.repeats = 0
	c.read(s, len(s.w.changes))
	want := map[int]int{}
	for value, row := range s.w.changes {
		want[row] = value
	}
	if !maps.Equal(c.rows, want) || c.repeats > repeats {
		s.w.Fatalf("in %s: %d of %d rows (equal: %v), and %d repeats; want at most %d", s.name, len(c.rows), len(want), maps.Equal(c.rows, want), c.repeats, repeats)
	}
}

// checkSkipped fails if the group's offsets lie beyond a row's last record, of which the consumer has no version as new.
func (c *consumer) checkSkipped(s *site) {
	s.w.Helper()
	committed := s.committed("app")
	for p, records := range s.topics[sinkTopic] {
		later := map[int]bool{}
		for _, r := range slices.Backward(records) {
			if r.Value == nil {
				continue
			}
			row, value := parse(r)
			if !later[row] && r.Offset < committed[int32(p)].Offset && !c.has(row, value) {
				s.w.Fatalf("in %s the group skips row %d = %d, at offset %d of partition %d", s.name, row, value, r.Offset, p)
			}
			later[row] = true
		}
	}
}
