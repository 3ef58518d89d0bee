// Package emittest is the contract of an outlet, as tests that each kind of sink runs against itself.
package emittest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// Sink describes a kind of sink in one of its modes. The zero values promise what the Kafka sink does.
type Sink struct {
	// New makes an empty target. Each test has its own.
	New func(t *testing.T) Target
	// Shared says that several regions can write to one target, which therefore keeps the highest epoch.
	Shared bool
	// Current says that a reader sees only the highest version of each row, and nothing of a retracted one.
	Current bool
	// Ranks says that the target skips a version that it holds already. A Current one also skips lower ones.
	Ranks bool
	// AtLeastOnce says that the target keeps no cursor and fences nobody, so that a reader may see a version again.
	AtLeastOnce bool
	// Unordered says that a reader can't tell in which order versions were written.
	Unordered bool
	// Flat says that the target has a primary key of the job's columns. So it takes no select, and rejects a key with a null.
	Flat bool
}

// Target is one place that rows are written to.
type Target struct {
	// Sink is the item of emit.sinks that names the target, in YAML's flow style: {kafka: {topic: out}}.
	Sink string
	// Opener returns the opener of another node at each call.
	Opener func() emit.Opener
	// Read returns what a reader sees now. The versions of one row come in the order they were written, unless Unordered.
	Read func() []Row
	// Misshape makes the empty target unfit for the job's rows. It is nil if every target fits.
	Misshape func()
	// Backup returns what sets the target's cursors back to now. It is nil if commits don't compare them.
	Backup func() (restore func())
}

// File is the job whose rows the tests write. The verb stands for Target.Sink.
const File = `
name: contract
sources:
  - topic: events
    format: json
    time: {field: ts, unit: ms}
    key: {k: string(k)}
    aggregates: {n: count(), note: last(string(note))}
window: {tumbling: 1m}
emit: {sinks: [%s]}
`

// Row is a version of a row of that job, as a reader sees it. A retraction has no N and Note, and is not Complete.
type Row struct {
	End                 int64 // of the window, in milliseconds
	K                   string
	N                   int64
	Note                string
	Epoch, Revision     uint64
	Complete, Retracted bool
	Generation          string
	// Only the rows of a later stage have a Shard. A sweep has no K, and voids the windows after Sweep, in milliseconds.
	Shard string
	Sweep int64
}

// FromJSON reads a row that rows.JSON.AppendSent has written.
func FromJSON(t testing.TB, value []byte, epoch uint64) Row {
	t.Helper()
	var r struct {
		End                 time.Time `json:"window_end"`
		Key                 struct{ K string }
		N                   int64
		Note                string
		Revision            uint64
		Complete, Retracted bool
		Generation, Shard   string
		Sweep               time.Time
	}
	if err := json.Unmarshal(value, &r); err != nil {
		t.Fatalf("row %q: %v", value, err)
	}
	return Row{r.End.UnixMilli(), r.Key.K, r.N, r.Note, epoch, r.Revision, r.Complete, r.Retracted, r.Generation, r.Shard, Millis(r.Sweep)}
}

// Millis returns a time that a row may lack as Row has it.
func Millis(t time.Time) int64 { return max(t.UnixMilli(), 0) }

// Run runs the contract for the kind of a name. TestEveryKindRunsTheContract looks for such a call for each of sinks.Kinds.
func Run(t *testing.T, kind string, s Sink) { run(t, kind, s, slices.Concat(readBackTests, tests)) }

func run(t *testing.T, kind string, s Sink, tests []test) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := &contract{T: t, Sink: s, Target: s.New(t), kind: sinks.Named(kind)}
			j, err := job.LoadJob("contract.yaml", fmt.Appendf(nil, File, c.Target.Sink))
			if err != nil {
				t.Fatal(err)
			}
			if got := j.Emit.Sinks[0].Kind(); got != kind {
				t.Fatalf("the target is of the kind %s, want %s", got, kind)
			}
			c.spec = emit.Spec{Deployment: "test", Region: "a", Stage: j.Last(), Generation: crdt.GenerationID{5: 1, 7: 1, 15: 7}, Tag: "-0a1b", Shard: 3, Shards: 8,
				Epoch: epoch, Sinks: j.Emit.Sinks}
			test.run(c)
		})
	}
}

const (
	epoch  = 1<<16 | 1
	minute = 60_000
	// start is the beginning of the tests' first window: 2024-01-01T23:50:00Z, so that the later ones fall in another hour
	// and day.
	start = 1704153000000
)

// contract is one test's target.
type contract struct {
	*testing.T
	Sink
	Target
	kind *sinks.Kind
	spec emit.Spec
}

// version returns a complete row of the nth window.
func version(window int, k string, revision uint64) Row {
	return Row{End: start + int64(window+1)*minute, K: k, N: int64(revision), Note: fmt.Sprint(k, revision), Epoch: epoch, Revision: revision,
		Complete: true}
}

func retraction(window int, k string, revision uint64) Row {
	return Row{End: version(window, k, 0).End, K: k, Epoch: epoch, Revision: revision, Retracted: true}
}

// typed returns rows as an outlet gets them.
func typed(given []Row) []rows.Row {
	list := make([]rows.Row, len(given))
	for i, r := range given {
		k := crdt.Text(r.K)
		list[i] = rows.Row{Start: r.End - minute, End: r.End, Key: k.AppendKey(nil), KeyValues: []crdt.Value{k},
			Values: []crdt.Value{crdt.Int(r.N), crdt.Text(r.Note)}, Revision: r.Revision, Complete: r.Complete, Hidden: r.Retracted}
	}
	return list
}

func (c *contract) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// open opens an outlet on a new node. The test's end closes it.
func (c *contract) open(spec emit.Spec) emit.Outlet {
	c.Helper()
	o, err := c.Opener().Open(c.Context(), spec)
	c.must(err)
	c.Cleanup(o.Close)
	return o
}

// write writes rows as emission does: a thousand at a time, from buffers that it reuses.
func (c *contract) write(o emit.Outlet, rows ...Row) error {
	for part := range slices.Chunk(rows, 1000) {
		list := typed(part)
		if err := o.Write(c.Context(), list); err != nil {
			return err
		}
		for i := range list {
			clear(list[i].Key)
			clear(list[i].KeyValues)
			clear(list[i].Values)
		}
		clear(list)
	}
	return nil
}

// send writes and commits a batch.
func (c *contract) send(o emit.Outlet, cursor string, rows ...Row) error {
	if err := c.write(o, rows...); err != nil {
		return err
	}
	return o.Commit(c.Context(), cursor)
}

// cursor returns an outlet's only cursor, "" for none.
func (c *contract) cursor(o emit.Outlet) string {
	c.Helper()
	found, err := o.Cursors(c.Context())
	c.must(err)
	switch {
	case c.AtLeastOnce && !slices.Equal(found, []string{""}):
		c.Fatalf(`the cursors are %q, want one ""`, found)
	case len(found) > 1:
		c.Fatalf("the cursors are %q, want at most one", found)
	case len(found) == 1:
		return found[0]
	}
	return ""
}

func (c *contract) wantCursor(o emit.Outlet, want string) {
	c.Helper()
	if got := c.cursor(o); got != want && !c.AtLeastOnce {
		c.Errorf("the cursor is %q, want %q", got, want)
	}
}

func byIdentity(a, b Row) int { return cmp.Or(cmp.Compare(a.End, b.End), cmp.Compare(a.K, b.K)) }

func byRank(a, b Row) int {
	final := func(r Row) int {
		if r.Complete || r.Retracted {
			return 1
		}
		return 0
	}
	return cmp.Or(byIdentity(a, b), cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Revision, b.Revision), cmp.Compare(final(a), final(b)))
}

// want checks what a reader sees after these versions were committed.
func (c *contract) want(committed ...Row) {
	c.Helper()
	want, got := slices.Clone(committed), c.Read()
	for i := range got {
		got[i].Generation = "" // see wantOneGeneration
	}
	slices.SortFunc(want, byRank)
	if c.Current {
		var last []Row
		for i, r := range want {
			if !r.Retracted && (i+1 == len(want) || byIdentity(r, want[i+1]) != 0) {
				last = append(last, r)
			}
		}
		want = last
	}
	if c.AtLeastOnce {
		seen := map[Row]bool{}
		got = slices.DeleteFunc(got, func(r Row) bool {
			again := seen[r]
			seen[r] = true
			return again
		})
	}
	if slices.SortStableFunc(got, byIdentity); c.Unordered {
		slices.SortFunc(got, byRank)
	}
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			c.Fatalf("a reader sees %d versions, want %d; from number %d on\n%+v, want\n%+v", len(got), len(want), i,
				got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
		}
	}
}
