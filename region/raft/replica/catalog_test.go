package replica

import (
	"bytes"
	"crypto/rand"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// This is the contract of catalog.Command. It runs over every row of catalog.Commands, and fills each command's fields by their
// types, so a new command needs no line here unless it has a field of a new type.

const ownerEpoch = 1<<16 | 1

// samples returns two sets of a value for each type of field: one about a job, and one about a table. Both are named count.
func samples(t *testing.T) [2][]any {
	t.Helper()
	j, err := job.LoadJob("job.yaml", []byte(jobFile))
	if err != nil {
		t.Fatal(err)
	}
	tableFile := []byte("{name: count, type: counter}")
	def, err := table.Parse("table.yaml", tableFile)
	if err != nil {
		t.Fatal(err)
	}
	id, source := catalog.GenerationOf(ownerEpoch, 1), crdt.Source{Region: "a", Topic: "events"}
	both := []any{"count", true, uint32(7), int64(7), uint64(ownerEpoch), id, source, j.Meaning(), job.PinsOf(j), def, crdt.RegionID("c"),
		catalog.Leaving, catalog.Tag{1}, catalog.Seal{Log: source}, catalog.Verdict{Generation: id, Source: source, Finding: catalog.Open}}
	first := catalog.Lineage{Job: "count", Generations: []catalog.Generation{{Number: 1, Name: "count"}}}
	begin := catalog.JobBegin{Lineage: first}
	begin.JobApply = catalog.JobApply{Name: "count", File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
	both = append(both, []catalog.JobBegin{begin}, catalog.Agreement{}, catalog.Digest{}, rowid.Secret{1}, []catalog.Expected{{Name: "count"}})
	return [2][]any{slices.Concat(both, []any{j.File, first}), slices.Concat(both, []any{tableFile, catalog.PlainLineage("count", id)})}
}

// filled returns a command of a kind whose fields have the values of their types.
func filled(t *testing.T, k catalog.CommandKind, values []any) catalog.Command {
	t.Helper()
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		if x, ok := lists.Find(values, func(x any) bool { return reflect.TypeOf(x) == v.Type() }); ok {
			v.Set(reflect.ValueOf(x))
			return
		}
		if v.Kind() != reflect.Struct {
			t.Fatalf("%T: samples needs a value of type %s", k.New(), v.Type())
		}
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	}
	c := k.New()
	fill(reflect.ValueOf(c).Elem())
	return c
}

// testShard is a shard's machine without Raft, in a deployment of regions a and b that a owns.
type testShard struct {
	*shard.Machine
	t      *testing.T
	config shard.Config
	fs     vfs.FS
}

func newTestShard(t *testing.T, region crdt.RegionID, id keyspace.ShardID, history ...shard.Command) *testShard {
	t.Helper()
	s := &testShard{t: t, fs: vfs.NewMem(),
		config: shard.Config{Self: region, Regions: []crdt.RegionID{"a", "b"}, Shard: id, Shards: 2, Owner: region == "a"}}
	s.reopen()
	t.Cleanup(func() { s.Close() })
	for _, c := range history {
		s.expect(c, shard.Applied)
	}
	return s
}

// reopen loads the state from the store.
func (s *testShard) reopen() {
	s.t.Helper()
	fatal := func(err error) { s.t.Errorf("fatal: %v", err) }
	if s.Machine != nil {
		if err := s.Close(); err != nil {
			s.t.Fatal(err)
		}
	}
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: s.fs, Fatal: fatal})
	if err == nil {
		s.Machine, err = shard.Open(shard.Options{Config: s.config, Store: store, Fatal: fatal})
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *testShard) apply(c shard.Command) shard.Code {
	result, _ := s.Apply(s.AppliedIndex()+1, shard.Encode(c)).(shard.Result) // a failure went to Fatal
	return result.Code
}

func (s *testShard) expect(c shard.Command, want shard.Code) {
	s.t.Helper()
	if got := s.apply(c); got != want {
		s.t.Fatalf("%T in shard %d of %s: %v, want %v", c, s.config.Shard, s.config.Self, got, want)
	}
}

func (s *testShard) entries() []catalog.Entry { return s.State().Catalog().After(0) }

// example is a command that adds an entry after a history.
type example struct {
	kind    catalog.CommandKind
	command catalog.Command
	history []shard.Command
}

// entries returns how many the catalog has after the command.
func (x example) entries() int {
	if batch, ok := x.command.(*catalog.JobBatch); ok {
		return len(x.history) + 1 + len(batch.Jobs)
	}
	return len(x.history) + 1
}

func (x example) owner(t *testing.T) *testShard {
	return newTestShard(t, "a", 0, x.history...)
}

// prepared returns what the owner proposes for the samples of every kind, where it accepts them.
func prepared(t *testing.T, epoch uint64) (list []catalog.Command) {
	for _, k := range catalog.Commands {
		for _, values := range samples(t) {
			if c, err := filled(t, k, values).Prepare(catalog.Owner{Epoch: epoch, Random: rand.Reader}); err == nil {
				list = append(list, c)
			}
		}
	}
	return list
}

// exampleOf finds a command of a kind that the owner proposes, and that adds an entry to an empty catalog, to one with a job and
// a table, or to one with a prepared job.
func exampleOf(t *testing.T, k catalog.CommandKind, epoch uint64) example {
	t.Helper()
	values := samples(t)
	populated := []shard.Command{
		filled(t, catalog.CommandKind{New: func() catalog.Command { return new(catalog.JobApply) }}, values[0]),
		filled(t, catalog.CommandKind{New: func() catalog.Command { return new(catalog.RegisterTable) }}, values[1]),
	}
	paused := []shard.Command{filled(t, catalog.CommandKind{New: func() catalog.Command { return new(catalog.JobBegin) }}, values[0])}
	for _, c := range prepared(t, epoch) {
		for _, history := range [][]shard.Command{nil, populated, paused} {
			if x := (example{k, c, history}); shard.Encode(c)[0] == k.Number && x.owner(t).apply(c) == shard.Applied {
				return x
			}
		}
	}
	t.Fatalf("no %T that is made of the samples adds an entry", k.New())
	return example{}
}

// copiedKinds lists the commands of a catalog that is Copied, except JobApply, which Prepare replaces. The others
// need a deletion or a fork in one that is not, and are tested
// with those in package catalog.
func copiedKinds() []catalog.CommandKind {
	return lists.Filter(catalog.Commands, func(k catalog.CommandKind) bool {
		_, untagged := k.New().(*catalog.JobApply)
		return k.Format < format.Previous && !untagged
	})
}

func TestEveryCatalogCommandKeepsTheContract(t *testing.T) {
	for _, k := range copiedKinds() {
		t.Run(reflect.TypeOf(k.New()).Elem().Name(), func(t *testing.T) {
			x := exampleOf(t, k, ownerEpoch)
			t.Run("it and its entry come back from their bytes", x.roundTrip)
			t.Run("hostile bytes are refused or make an entry that can be read", x.hostileBytes)
			t.Run("only the owner enters it, under its own epoch", x.fenced)
			t.Run("applied twice it adds one entry", x.twice)
			t.Run("every shard learns of it once and for good", x.told)
			t.Run("its entries are merged once, stored and told", x.merged)
		})
	}
}

func (x example) roundTrip(t *testing.T) {
	raw := shard.Encode(x.command)
	if got, err := shard.Decode(raw); err != nil || !reflect.DeepEqual(got, x.command) || raw[1] != x.kind.Format {
		t.Errorf("%+v came back as %+v in format %d, %v", x.command, got, raw[1], err)
	}
	a, b := x.owner(t), newTestShard(t, "b", 0)
	a.expect(x.command, shard.Applied)
	want := shard.Encode(&shard.CatalogCopy{Entries: a.entries()})
	b.expect(&shard.CatalogCopy{Entries: a.entries()}, shard.Applied)
	for _, s := range []*testShard{a, b} {
		if s.reopen(); !bytes.Equal(shard.Encode(&shard.CatalogCopy{Entries: s.entries()}), want) {
			t.Errorf("region %s has stored %+v", s.config.Self, s.entries())
		}
	}
}

func (x example) hostileBytes(t *testing.T) {
	raw, r := shard.Encode(x.command), x.owner(t).State().Catalog()
	if _, err := shard.Decode(append(bytes.Clone(raw), 0)); !errors.Is(err, shard.ErrCommand) {
		t.Errorf("with a byte behind it: %v", err)
	}
	for i := range raw {
		if _, err := shard.Decode(raw[:i]); !errors.Is(err, shard.ErrCommand) {
			t.Errorf("%d of its %d bytes: %v", i, len(raw), err)
		}
		for _, bits := range []byte{0x01, 0x80, 0xff} {
			changed := bytes.Clone(raw)
			changed[i] ^= bits
			decoded, _ := shard.Decode(changed)
			c, ok := decoded.(catalog.Command)
			if !ok {
				continue
			}
			e, err := c.Entry(r, catalog.Deployment{Self: "a"})
			if err != nil {
				continue
			}
			stored := e.AppendTo(nil)
			if clear(changed); !bytes.Equal(e.AppendTo(nil), stored) {
				t.Fatal("its entry shares bytes with the command")
			}
			if _, err := catalog.DecodeEntry(stored); err != nil {
				t.Errorf("%+v makes an entry that no replica could load: %v", c, err)
			}
		}
	}
}

func (x example) fenced(t *testing.T) {
	newTestShard(t, "b", 0).expect(x.command, shard.Elsewhere)
	newTestShard(t, "a", 1).expect(x.command, shard.Malformed)
	const later = 2<<16 | 1 // the caller has sent ownerEpoch
	y := exampleOf(t, x.kind, later)
	a := y.owner(t)
	a.expect(y.command, shard.Applied)
	if epoch, position := a.State().Catalog().Last(); epoch != later || position != uint64(y.entries()) {
		t.Errorf("its entry is number %d, of epoch %#x", position, epoch)
	}
}

func (x example) twice(t *testing.T) {
	a := x.owner(t)
	a.expect(x.command, shard.Applied)
	if code := a.apply(x.command); code != shard.Duplicate && code != shard.Refused || len(a.entries()) != x.entries() {
		t.Errorf("the second time: %v, with %d entries", code, len(a.entries()))
	}
}

func (x example) told(t *testing.T) {
	a, s := x.owner(t), newTestShard(t, "a", 1)
	a.expect(x.command, shard.Applied)
	r := a.State().Catalog()
	for _, c := range s.State().Untold(r) {
		s.expect(c, shard.Applied)
		s.expect(c, shard.Duplicate)
	}
	if s.reopen(); len(s.State().Untold(r)) > 0 {
		t.Errorf("it still lacks %+v", s.State().Untold(r))
	}
}

func (x example) merged(t *testing.T) {
	r := x.owner(t).State().Catalog()
	entries, _, err := catalog.Writer{Nonce: 7}.Decide(x.command, r, catalog.Deployment{Self: "a", Founders: []crdt.RegionID{"a", "b"}, Shards: 2})
	if err != nil {
		t.Fatal(err)
	}
	merge := &catalog.Merge{Entries: append(r.All(), entries...)}
	b, other := newTestShard(t, "b", 0), newTestShard(t, "b", 1)
	b.expect(merge, shard.Applied)
	b.expect(merge, shard.Duplicate)
	other.expect(merge, shard.Malformed)
	b.reopen()
	r = b.State().Catalog()
	if got := (&catalog.Merge{Entries: r.All()}); !bytes.Equal(shard.Encode(got), shard.Encode(merge)) || len(got.Entries) != x.entries() {
		t.Errorf("the region has stored %+v", got.Entries)
	}
	for _, c := range other.State().Untold(r) {
		other.expect(c, shard.Applied)
		other.expect(c, shard.Duplicate)
	}
	if other.reopen(); len(other.State().Untold(r)) > 0 {
		t.Errorf("a shard still lacks %+v", other.State().Untold(r))
	}
}
