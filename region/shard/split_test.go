package shard

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// splitInto splits a machine's state, and returns a snapshot of each part. They last until the test ends.
func splitInto(t *testing.T, m *Machine, fs vfs.FS, dir string, n int) (parts []*Snapshot, err error) {
	t.Helper()
	if _, err := m.Checkpoint(dir); err != nil {
		t.Fatal(err)
	}
	var dirs []string
	for part := range n {
		dirs = append(dirs, fmt.Sprint(dir, "-", part))
	}
	if err := keyspace.ReadCheckpoint(fs, dir, func(v *keyspace.View) error {
		split, err := NewSplit(v, n)
		if err != nil {
			return err
		}
		return v.Divide(fs, dirs, split)
	}); err != nil {
		return nil, err
	}
	for part, from := range dirs {
		store, err := keyspace.Open(keyspace.Options{Dir: from + "-store", FS: fs, Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		cfg := *m.Config()
		cfg.Shard, cfg.Shards = cfg.Shard*keyspace.ShardID(n)+keyspace.ShardID(part), cfg.Shards*n
		child, err := Open(Options{Config: cfg, Store: store, Fatal: func(err error) { t.Error(err) }})
		if err == nil {
			err = child.Restore(from)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeMachine(t, child) })
		parts = append(parts, snapshotOf(t, child))
	}
	return parts, nil
}

func snapshotOf(t *testing.T, m *Machine) *Snapshot {
	t.Helper()
	s, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// byKeys lists all that a shard holds under users' keys, and checks that those are the shard's.
func byKeys(t *testing.T, s *Snapshot) (lines []string) {
	t.Helper()
	add := func(of keyspace.ShardID, what ...any) {
		if lines = append(lines, fmt.Sprintf("%x", what)); of != s.cfg.Shard {
			t.Errorf("shard %d holds %x of shard %d", s.cfg.Shard, what, of)
		}
	}
	var errs []error
	for _, g := range s.Generations() {
		for _, origin := range g.Origins() {
			errs = append(errs, s.Slots(g, origin, crdt.MinTime, crdt.MaxTime, func(slot crdt.Slot, cell []byte) bool {
				add(keyspace.ShardOf(slot.Key, s.cfg.Shards), g.ID, origin, slot, cell)
				return true
			}))
		}
	}
	for _, prefix := range []string{"wv", "ww"} {
		from, to := keyspace.PrefixRange(keyspace.MetaKey([]byte(prefix)))
		errs = append(errs, s.view.Scan(from, to, func(name, value []byte) bool {
			id, key, err := tables.KeyOf(name)
			add(tabledef.ShardOf(id, key, s.cfg.Shards), name, value)
			return err == nil
		}))
	}
	owned, err := s.Owned()
	if err != nil {
		t.Fatal(err)
	}
	held, _ := owned.At(owned.Held())
	ids, _ := owned.Tables(100)
	for _, id := range ids {
		_, err := held.Scan(id, nil, 1000, func(key []byte, r ownedtable.Row) bool {
			add(tabledef.ShardOf(tabledef.ID(id), key, s.cfg.Shards), id, key, fmt.Sprint(r))
			return true
		})
		errs = append(errs, err)
	}
	if sum, err := owned.Rows(func(_, _ []byte) {}); err != nil || sum != held.Head() {
		t.Errorf("the owned rows of shard %d add up to %v, its head is %v: %v", s.cfg.Shard, sum, held.Head(), err)
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return lines
}

// checkParts compares the parts of a shard with the whole.
func checkParts(t *testing.T, whole *Snapshot, parts []*Snapshot) {
	t.Helper()
	var got []string
	for i, part := range parts {
		got = append(got, byKeys(t, part)...)
		if i == 0 && dumpCatalog(part.Catalog()) != dumpCatalog(whole.Catalog()) || i > 0 && part.Catalog().Position() > 0 {
			t.Errorf("part %d has the catalog\n%s", i, dumpCatalog(part.Catalog()))
		}
		own, was := part.Ownership().Record, whole.Ownership().Record
		if part.Index != whole.Index || own.LastID() != was.LastID() || own.Base != own.Last || dumpTables(part.tables) != dumpTables(whole.tables) ||
			!reflect.DeepEqual(part.seals, whole.seals) || len(part.generations) != len(whole.generations) {
			t.Errorf("part %d: %+v\nthe whole: %+v", i, part.State, whole.State)
		}
		for _, g := range whole.Generations() {
			p := part.Generation(g.ID)
			if !reflect.DeepEqual(p.Points(), g.Points()) || p.Horizon != g.Horizon || p.Watermark != g.Watermark || i > 0 && p.Expired > 0 {
				t.Errorf("part %d has\n%sthe whole\n%s", i, dump(t, part), dump(t, whole))
			}
			for j, box := range p.outboxes {
				if box.Open != nil || box.Partial > p.Horizon || box.From != "" || box.Until != 0 || box.Shown < g.outboxes[j].MayHaveShown() {
					t.Errorf("part %d would not send all its rows, or not retract all: %+v", i, box)
				}
			}
		}
	}
	if want := byKeys(t, whole); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("the parts hold\n%q\nthe whole\n%q", got, want)
	}
}

// A kind of stored value that a scenario writes fails here until a split has a rule for it.
func TestTheStatesOfAllScenariosSplitIntoPartsThatAddUp(t *testing.T) {
	long.Test(t, "it plays every scenario again")
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	split, refused := 0, 0
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		sc := &scenario{t: t}
		for i, block := range strings.Split(string(content), "\n\n") {
			commands, _, _ := strings.Cut(block+"\n", "----\n")
			for line := range strings.Lines(commands) {
				sc.play(line)
			}
			if sc.index == 0 {
				continue
			}
			t.Run(fmt.Sprint(filepath.Base(file), "-", i+1), func(t *testing.T) {
				whole := snapshotOf(t, sc.m)
				parts, err := splitInto(t, sc.m, sc.fs, fmt.Sprint("whole", i), 3)
				owned, _ := whole.Owned()
				sizes, _ := owned.Sizes(0)
				switch {
				case sizes.Conflicts > 0 && errors.Is(err, ErrUnsplittable):
					refused++
				case sizes.Conflicts > 0 || err != nil:
					t.Errorf("with %d lost writes: %v", sizes.Conflicts, err)
				default:
					split++
					checkParts(t, whole, parts)
				}
			})
		}
		sc.close()
	}
	if split < 50 || refused == 0 {
		t.Errorf("%d states were split, %d refused", split, refused)
	}
}

func TestASplitRefusesWhatItHasNoRuleFor(t *testing.T) {
	staged := `{name: top, stages: {totals: {sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: {k: k}, aggregates: {n: count()}}],
  window: {tumbling: 1s}}}, sources: [{stage: totals, key: [], aggregates: {most: max(n)}}], emit: {from: owner, sinks: [{webhook: {target: hook}}]}}`
	owned := string(ownedlog.Key()[1:])
	for name, x := range map[string]struct {
		job, value string
		want       error
	}{
		"stages with a webhook":   {job: staged, want: ErrUnsplittable},
		"a new kind":              {value: "Zebra", want: catalog.ErrState},
		"a new kind of table":     {value: "wZebra", want: catalog.ErrState},
		"a row of another form":   {value: "wv0123456789abcdef" + string(keyOf("k")) + "x", want: catalog.ErrState},
		"a new kind that's owned": {value: owned + "Zebra", want: ownedtable.ErrState},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewMem()
			m := openMachine(t, twoRegions(), fs)
			defer closeMachine(t, m)
			j, err := job.LoadJob("job", []byte(cmp.Or(x.job, string(jobFile("{tumbling: 1s}")))))
			if err != nil {
				t.Fatal(err)
			}
			for i, c := range []Command{
				&AddGeneration{ID: catalog.GenerationOf(1, 1), Name: j.Name, Meaning: j.Meaning(), File: j.File, Pinned: job.PinsOf(j)}} {
				if res := m.Apply(uint64(i+1), Encode(c)).(Result); res.Code != Applied {
					t.Fatalf("%T: %+v", c, res)
				}
			}
			if x.value != "" {
				w := keyspace.Writes{Index: 3}
				w.Put(keyspace.MetaKey([]byte(x.value)), []byte{1})
				if err := m.o.Store.Apply(&w); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := splitInto(t, m, fs, "whole", 2); !errors.Is(err, x.want) {
				t.Errorf("got %v, want %v", err, x.want)
			}
		})
	}
}
