package shard

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// ownedEntry reads an entry of the owned log: put/KEY/VALUE/N, put/KEY/VALUE/N/OLD where the value is to be OLD, put/KEY/VALUE/N/-
// where there is to be none, delete/KEY/N; N is the sequence of the one session there is. Anything else is taken as it is.
func (a *args) ownedEntry(text string) []byte {
	f := strings.Split(text, "/")
	op := ownedtable.Op{Time: 1000, ID: ownedtable.ID{Session: ownedtable.Session{Born: 1000, Nonce: 1}}}
	switch {
	case f[0] == "put" && len(f) >= 4:
		op.Kind, op.Key, op.Value, op.ID.Sequence = ownedtable.Put, []byte(f[1]), []byte(f[2]), uint64(a.int(f[3]))
		if len(f) > 4 && f[4] == "-" {
			op.Expect.Kind = ownedtable.Absent
		} else if len(f) > 4 {
			op.Expect = ownedtable.Expect{Kind: ownedtable.EqualValue, Value: []byte(f[4])}
		}
	case f[0] == "delete" && len(f) == 3:
		op.Kind, op.Key, op.ID.Sequence = ownedtable.Delete, []byte(f[1]), uint64(a.int(f[2]))
	default:
		return []byte(text)
	}
	return op.Append(nil)
}

// answers prints what the writers of entries are answered, but for entries that are none.
func answers(t *testing.T, list [][]byte) string {
	var b strings.Builder
	for _, raw := range list {
		r, err := ownedtable.DecodeResult(raw)
		if err != nil {
			t.Fatal(err)
		}
		if r.Code == ownedtable.Malformed {
			continue
		}
		fmt.Fprintf(&b, "; %v by %v", r.Code, r.At)
		if r.Stands && r.Version != r.At {
			fmt.Fprintf(&b, ", %v stands", r.Version)
		}
		if r.Again {
			b.WriteString(", again")
		}
	}
	return b.String()
}

// stagedState returns what is to be staged: all chunks of the state that the shard holds itself.
func (sc *scenario) stagedState() (d ownedtable.Digest, chunks [][]byte) {
	s, err := sc.m.Snapshot()
	if err != nil {
		sc.t.Fatal(err)
	}
	defer s.Close()
	r, err := s.Owned()
	if err != nil {
		sc.t.Fatal(err)
	}
	x, err := r.Export(r.Held())
	if err != nil {
		sc.t.Fatal(err)
	}
	for {
		b, err := x.Next(100)
		if err != nil {
			sc.t.Fatal(err)
		}
		if b == nil {
			return x.Digest(), chunks
		}
		chunks = append(chunks, b)
	}
}

// dumpOwned prints rows held and confirmed, and the ledger.
func dumpOwned(s *Snapshot) (string, error) {
	r, err := s.Owned()
	if err != nil {
		return "", err
	}
	var b strings.Builder
	rec := s.Ownership().Record
	for i, at := range []election.Position{r.Held(), rec.Confirmed} {
		v, err := r.At(at)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "%s at %d:", [...]string{"held", "confirmed"}[i], at)
		_, err = v.Scan(ownedtable.TableID{}, nil, 100, func(key []byte, row ownedtable.Row) bool {
			fmt.Fprintf(&b, " %s=%s(%v)", key, row.Value, row.Version)
			return true
		})
		if err != nil {
			return "", err
		}
		b.WriteByte('\n')
	}
	list, _, err := r.Conflicts(0, 100)
	for _, c := range list {
		fmt.Fprintf(&b, "ledger %v", c.EntryID)
		if c.Aside > 0 {
			fmt.Fprintf(&b, " copy %d aside", c.Aside)
		} else {
			fmt.Fprintf(&b, " %v %s=%s /%d", c.Op.Kind, c.Op.Key, c.Op.Value, c.Op.ID.Sequence)
		}
		if c.HadBefore {
			fmt.Fprintf(&b, " over %s", c.Before.Value)
		}
		if c.Settled {
			fmt.Fprintf(&b, " discarded: %s", c.Reason)
		}
		b.WriteByte('\n')
	}
	return b.String(), err
}

// TestOwnedRowsAreBounded: an operation as large as any is logged, answered and read back.
func TestOwnedRowsAreBounded(t *testing.T) {
	m := openMachine(t, twoRegions(), vfs.NewMem())
	defer closeMachine(t, m)
	e := election.EpochOf(1, 1)
	big := make([]byte, ownedtable.MaxValue)
	op := ownedtable.Op{Kind: ownedtable.Put, Time: 1, ID: ownedtable.ID{Session: ownedtable.Session{Born: ownedtable.MaxMillis, Nonce: 1 << 63}, Sequence: 1},
		Key: make([]byte, ownedtable.MaxKey), Value: big, TTL: ownedtable.MaxTTL, Expect: ownedtable.Expect{Kind: ownedtable.Absent}}
	swap := op
	swap.ID.Sequence, swap.Expect = 2, ownedtable.Expect{Kind: ownedtable.EqualValue, Value: big}
	c := &ownedlog.Change{Command: election.Command{Kind: election.Append, Write: election.Write{Epoch: e, Prev: election.EntryID{Epoch: e, Position: 1},
		Last: 3}}, Entries: [][]byte{op.Append(nil), swap.Append(nil)}}
	if n := len(c.Entries[1]); n > ownedtable.MaxEntry {
		t.Fatalf("the largest operation has %d bytes", n)
	}
	raw := Encode(c)
	if _, err := Decode(raw); err != nil {
		t.Fatal(err)
	}
	res, ok := m.Apply(1, raw).(Result)
	if !ok || res.Code != Applied || answers(t, res.Entries) != "; applied by 1@1/2; applied by 1@1/3" {
		t.Fatalf("%v%s", res.Code, answers(t, res.Entries))
	}
	s, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	r, err := s.Owned()
	if err != nil {
		t.Fatal(err)
	}
	v, err := r.At(r.Held())
	if err != nil {
		t.Fatal(err)
	}
	row, ok, err := v.Get(ownedtable.TableID{}, op.Key)
	if err != nil || !ok || len(row.Value) != len(big) || row.Version.Position != 3 {
		t.Errorf("reads %d bytes of %v, %v %v", len(row.Value), row.Version, ok, err)
	}
}

// TestDamagedOwnedRowsStopTheReplica: what contradicts itself is not gone on from.
func TestDamagedOwnedRowsStopTheReplica(t *testing.T) {
	var told error
	st := openStore(t, vfs.NewMem())
	m, err := Open(Options{Config: twoRegions(), Store: st, Fatal: func(err error) { told = err }})
	if err != nil {
		t.Fatal(err)
	}
	defer closeMachine(t, m)
	e := election.EpochOf(1, 1)
	c := &ownedlog.Change{Command: election.Command{Kind: election.Append, Write: election.Write{Epoch: e, Prev: election.EntryID{Epoch: e, Position: 1},
		Last: 2}}, Entries: [][]byte{{1}}}
	own, gone := m.State().Ownership(), &storedRows{store: st}
	own.Record.Apply(c.Command) // the record has an entry that the store lacks
	next := election.Write{Epoch: e, Prev: own.Record.LastID(), Last: 3}
	own.Step(&applier{storeReader: gone}, ownedlog.Home{}).Change(&ownedlog.Change{Command: election.Command{Kind: election.Append, Write: next}, Entries: [][]byte{{1}}})
	if !errors.Is(gone.err, ownedtable.ErrState) {
		t.Fatalf("an entry out of order: %v", gone.err)
	}
	if res, ok := m.Apply(1, Encode(c)).(Result); !ok || res.Code != Applied || told != nil {
		t.Fatalf("%+v %v", res, told)
	}
}

// ownStep proposes a step of the owned log to the model's shard: writes of the owner, another owner in its place, what is
// confirmed, a state that is taken over, an operator's word.
func (f *fuzzer) ownStep() {
	rec := f.m.State().Ownership().Record
	last := rec.LastID()
	w := election.Write{Epoch: max(last.Epoch, rec.Promised), Prev: last, Confirmed: rec.Confirmed}
	c := &ownedlog.Change{Revision: f.m.State().Ownership().Revision, Command: election.Command{Kind: election.Append}}
	switch f.int("step", 0, 5) {
	case 0, 1:
		if last.Epoch < w.Epoch {
			w.Control = []election.Control{{EntryID: election.EntryID{Epoch: w.Epoch, Position: last.Position + 1}, Config: rec.Config()}}
		}
	case 2: // another owner's, from somewhere in the log on
		p := election.Position(f.int("fork", int64(rec.Confirmed), int64(rec.Last)))
		w.Epoch = w.Epoch.Next(2)
		w.Prev = f.markAt(rec, p)
		w.Control = []election.Control{{EntryID: election.EntryID{Epoch: w.Epoch, Position: p + 1}, Config: rec.Config()}}
	case 3:
		w.Confirmed = election.Position(f.int("confirmed", int64(rec.Confirmed), int64(rec.Last)))
		w.Floor = election.Position(f.int("floor", 0, int64(w.Confirmed)))
	case 4:
		f.ownInstall(rec)
		return
	default:
		f.ownDiscard()
		return
	}
	w.Last = w.Prev.Position + election.Position(len(w.Control))
	for range f.int("entries", 0, 3) {
		c.Entries = append(c.Entries, f.ownedOp())
		w.Last++
	}
	c.Command.Write = w
	if res := f.apply(c); res.Code != Applied || len(res.Entries) != len(c.Entries) {
		f.rt.Fatalf("%v comes to %v: %s, %d answers", c.Command, res.Code, res.Reason, len(res.Entries))
	}
}

// markAt returns the entry of a record at a position.
func (f *fuzzer) markAt(r election.Record, p election.Position) election.EntryID {
	m := election.EntryID{Position: p}
	for _, c := range r.Control {
		if c.EntryID.Position <= p {
			m.Epoch = c.EntryID.Epoch
		}
	}
	return m
}

func (f *fuzzer) ownedOp() []byte {
	op := ownedtable.Op{Kind: ownedtable.Put, Time: f.int("time", 0, 50), Key: []byte{byte('a' + f.int("key", 0, 2))}, TTL: f.int("ttl", 0, 20),
		ID: ownedtable.ID{Session: ownedtable.Session{Born: 1, Nonce: 2}, Sequence: uint64(f.int("sequence", 1, 300))}}
	if f.int("delete", 0, 2) == 0 {
		op.Kind, op.TTL = ownedtable.Delete, 0
	}
	return op.Append(nil)
}

// ownInstall has the shard take its own state over as that of another owner, further on.
func (f *fuzzer) ownInstall(rec election.Record) {
	sc := scenario{t: f.t, m: f.m}
	digest, chunks := sc.stagedState()
	at := election.EntryID{Epoch: max(rec.Promised, rec.LastID().Epoch).Next(2), Position: rec.Last + election.Position(f.int("on", 1, 3))}
	staged := f.apply(&ownedlog.Stage{EntryID: at, Digest: digest})
	for i, b := range chunks[:len(chunks)-int(f.int("without", 0, 1))] {
		if res := f.apply(&ownedlog.Chunk{Copy: staged.Copy, Number: uint32(i), Rows: b}); res.Code != Applied {
			f.rt.Fatalf("chunk %d is %v", i, res.Code)
		}
	}
	c := &ownedlog.Change{Revision: f.m.State().Ownership().Revision, Command: election.Command{Kind: election.Install, Epoch: at.Epoch, EntryID: at,
		Control: election.Control{EntryID: at, Config: rec.Config()}}}
	if res := f.apply(c); res.Code == Refused {
		f.apply(&ownedlog.Unstage{Copy: staged.Copy})
	}
}

func (f *fuzzer) ownDiscard() {
	s, err := f.m.Snapshot()
	if err != nil {
		f.rt.Fatal(err)
	}
	defer s.Close()
	r, err := s.Owned()
	if err != nil {
		f.rt.Fatal(err)
	}
	list, _, err := r.Conflicts(0, 5)
	if err != nil {
		f.rt.Fatal(err)
	}
	if i := slices.IndexFunc(list, func(c ownedtable.Conflict) bool { return !c.Settled }); i >= 0 {
		if res := f.apply(&ownedlog.Discard{EntryID: list[i].EntryID, Reason: "drawn"}); res.Code != Applied {
			f.rt.Fatalf("discard is %v: %s", res.Code, res.Reason)
		}
	}
}

// checkOwned holds the head of the owned state to what its values sum up to.
func (f *fuzzer) checkOwned() {
	s, err := f.m.Snapshot()
	if err != nil {
		f.rt.Fatal(err)
	}
	defer s.Close()
	r, err := s.Owned()
	if err != nil {
		f.rt.Fatal(err)
	}
	sum, err := r.Rows(func(_, _ []byte) {})
	if err != nil {
		f.rt.Fatal(err)
	}
	v, err := r.At(r.Held())
	if rec := s.Ownership().Record; err != nil || v.Head() != sum || r.Held() != rec.Last || r.Begins() > rec.Base {
		f.rt.Fatalf("head %+v at %d from %d, the values sum up to %+v; the record is %+v, %v", v.Head(), r.Held(), r.Begins(), sum, rec, err)
	}
}
