package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// TestNewerIsRefused: whatever a newer build has written is refused, and the message says both versions.
func TestNewerIsRefused(t *testing.T) {
	says := func(version int) []string {
		return []string{fmt.Sprint(" ", version+1, ","), fmt.Sprint(" ", version)}
	}
	for name, test := range map[string]struct {
		err  error
		want []string
	}{
		"a command of this kind":              {second(Decode([]byte{byte(KindHorizon), Format + 1})), says(Format)},
		"a command of a kind that is unknown": {second(Decode([]byte{250, Format + 1})), says(Format)},
		"a raise":                             {(&Raise{Format + 1}).check(), says(Format)},
		"a shard":                             {second(readFormat(binary.AppendUvarint([]byte{registry.RecordVersion}, Format+1), true)), says(Format)},
		"a stored record":                     {readHeadOf([]byte{registry.RecordVersion + 1}), says(registry.RecordVersion)},
		"the format record":                   {second(readFormat([]byte{registry.RecordVersion + 1}, true)), says(registry.RecordVersion)},
	} {
		if !errors.Is(test.err, registry.ErrNewer) {
			t.Errorf("%s: %v", name, test.err)
			continue
		}
		for _, part := range test.want {
			if !strings.Contains(test.err.Error(), part) {
				t.Errorf("%s: %q is not in %v", name, part, test.err)
			}
		}
	}
}

func second[T any](_ T, err error) error { return err }

func readHeadOf(b []byte) error {
	r := readerOf(b)
	new(Generation).readHead(r)
	return r.Done()
}

// A format comes into force by a command, once, stays in the store, and never goes back.
func TestARaisedFormatIsStoredAndNeverGoesBack(t *testing.T) {
	cfg := &Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1}
	st := newState()
	step := func(index uint64, c Command) (Writes, Result) {
		next, w, res, _ := apply(cfg, st, nil, index, Encode(c), c)
		st = next
		return w, res
	}
	if _, res := step(1, &Raise{1}); res.Code != Duplicate || st.Format != 1 {
		t.Errorf("raising to the first format: %v, in force %d", res.Code, st.Format)
	}
	w, res := step(2, &Raise{Format + 1})
	if res.Code != Applied || st.Format != Format+1 {
		t.Errorf("raising: %v, in force %d", res.Code, st.Format)
	}
	found := false
	for _, set := range w.Sets {
		if string(set.Key) == string(formatKey()) {
			found = true
			if _, err := readFormat(set.Value, true); !errors.Is(err, registry.ErrNewer) {
				t.Errorf("what was stored for a newer format reads as %v", err)
			}
		}
	}
	if !found {
		t.Error("the format is not stored")
	}
	if _, res := step(3, &Raise{3}); res.Code != Duplicate || st.Format != Format+1 {
		t.Errorf("going back: %v, in force %d", res.Code, st.Format)
	}
	if err := cfg.Validate(st, &Raise{Format + 1}); !errors.Is(err, ErrInvalid) || !errors.Is(err, registry.ErrNewer) {
		t.Errorf("a raise beyond this build is let in: %v", err)
	}
}

// TestRaisingGivesEachFormatsFirstCommands: also where a shard comes over several formats at once.
func TestRaisingGivesEachFormatsFirstCommands(t *testing.T) {
	var got []string
	for _, c := range raising(4, func(format uint32) []Command {
		if format%2 == 1 {
			return nil
		}
		return []Command{&Horizon{H: int64(format)}, &Check{Index: uint64(format)}}
	}) {
		switch c := c.(type) {
		case *Raise:
			got = append(got, fmt.Sprint("raise ", c.Format))
		case *Horizon:
			got = append(got, fmt.Sprint("first of ", c.H))
		case *Check:
			got = append(got, fmt.Sprint("second of ", c.Index))
		}
	}
	if want := "raise 1, raise 2, first of 2, second of 2, raise 3, raise 4, first of 4, second of 4"; strings.Join(got, ", ") != want {
		t.Errorf("%s, want %s", strings.Join(got, ", "), want)
	}
}

// TestRaiseBeyondThisBuildStops: a replica does not go on over a log that it can't read.
func TestRaiseBeyondThisBuildStops(t *testing.T) {
	var fatal error
	m := &Machine{o: Options{Fatal: func(err error) { fatal = err }}}
	m.state.Store(newState())
	if err, ok := m.Apply(1, Encode(&Raise{Format + 1})).(error); !ok || !errors.Is(err, registry.ErrNewer) || !errors.Is(fatal, registry.ErrNewer) {
		t.Fatalf("it goes on: %v, %v", err, fatal)
	}
	if err, ok := m.Apply(2, Encode(&Check{})).(error); !ok || !errors.Is(err, registry.ErrNewer) {
		t.Fatalf("it goes on after that: %v", err)
	}
}

// What a job pins of the newest format is refused until that is in force.
func TestPinsOfANewerFormatAreRefusedUntilItIsInForce(t *testing.T) {
	j, err := job.Load("job.yaml", jobFile("{tumbling: 10ms}"), job.BuiltinsAt(2))
	if err != nil {
		t.Fatal(err)
	}
	cfg, st := &Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1}, newState()
	entry := registry.Entry{Epoch: 1 << 17, Position: 1, Op: registry.JobAdded, Name: "count", File: j.File, Meaning: j.Meaning(), Pinned: job.BuiltinsOf(j)}
	old := entry
	old.Pinned = job.Released()
	commands := []Command{&registry.JobApply{Name: "count", Pinned: entry.Pinned}, &AddGeneration{Name: "count", Pinned: entry.Pinned},
		&RegistryCopy{Entries: []registry.Entry{old, entry}}}
	for format, refused := range map[uint32]bool{1: true, 2: false} {
		st.Format = format
		for _, c := range commands {
			if err := cfg.Validate(st, c); errors.Is(err, ErrInvalid) != refused {
				t.Errorf("%T while format %d is in force: %v", c, format, err)
			}
		}
		if err := cfg.Validate(st, &RegistryCopy{Entries: []registry.Entry{old}}); err != nil {
			t.Errorf("released versions while format %d is in force: %v", format, err)
		}
	}
	if !slices.Equal(job.BuiltinsAt(1), job.Released()) || !slices.Equal(job.BuiltinsAt(Format), job.Announced()) {
		t.Error("a format has the versions of another one")
	}
	for format := uint32(1); format <= 5; format++ {
		if f := registry.FormatOf(job.BuiltinsAt(format)); f != format {
			t.Errorf("a new job of format %d needs %d", format, f)
		}
	}
	st.Format = 2
	if err := cfg.Validate(st, &registry.JobApply{Name: "count", Pinned: job.BuiltinsAt(3)}); !errors.Is(err, ErrInvalid) {
		t.Errorf("pins of format 3 while format 2 is in force: %v", err)
	}
}
