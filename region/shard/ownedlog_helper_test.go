package shard

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// exampleOwn returns commands on the owned log of two regions, owned by the first.
func exampleOwn() []Command {
	at := election.EntryID{Epoch: election.EpochOf(1, 1), Position: 4}
	conf := election.NewConfig(election.Data, election.Data)
	control := []election.Control{{EntryID: election.EntryID{Epoch: election.EpochOf(2, 2), Position: 5}, Config: conf}}
	write := election.Write{Epoch: control[0].EntryID.Epoch, Prev: at, Control: control, Last: 7, Confirmed: 4, Floor: 2}
	return []Command{
		&ownedlog.Change{Revision: 7, Command: election.Command{Kind: election.Append, Write: write}, Entries: [][]byte{[]byte("put"), {}}},
		&ownedlog.Rejoin{Revision: 8, As: 3, Incarnation: 1, Alone: true},
		&ownedlog.Stage{EntryID: at, Digest: ownedtable.Digest{1, 2}},
		&ownedlog.Chunk{Copy: 2, Number: 3, Rows: []byte("rows")},
		&ownedlog.Unstage{Copy: 2},
		&ownedlog.Discard{EntryID: at, Reason: "not wanted"},
	}
}

// epoch reads "counter@member".
func (a *args) epoch(text string) election.Epoch {
	n, m, _ := strings.Cut(text, "@")
	return election.EpochOf(uint64(a.int(n)), election.MemberID(a.int(m)))
}

func (a *args) mark(text string) election.EntryID {
	e, p, _ := strings.Cut(text, "/")
	return election.EntryID{Epoch: a.epoch(e), Position: election.Position(a.int(p))}
}

func (a *args) number(name string) int64 {
	if a.named[name] == "" {
		return 0
	}
	return a.int(a.named[name])
}

// owned reads the lines of the owned log:
//
//	promise epoch
//	append epoch prev=epoch/position last=n [begin] [confirmed=n] [floor=n] [entries=a,b]
//	state-at epoch at=epoch/position                 begins the log behind a state
//	rejoin member incarnation [alone]
//	own-stage at=epoch/position [other]                  begins to take over the state that the shard itself holds, or another
//	own-chunk copy number                                of that state
//	own-unstage copy
//	discard epoch/position reason
//
// all of the present revision, but for rev=n.
func (sc *scenario) owned(verb string, a *args) Command {
	now := sc.m.State().Ownership()
	rev := now.Revision
	if a.named["rev"] != "" {
		rev = uint64(a.number("rev"))
	}
	conf := now.Record.Config()
	switch verb {
	case "promise":
		return &ownedlog.Change{Revision: rev, Command: election.Command{Kind: election.Promise, Epoch: a.epoch(a.next())}}
	case "append":
		w := election.Write{Epoch: a.epoch(a.next()), Prev: a.mark(a.named["prev"]), Last: election.Position(a.number("last")),
			Confirmed: election.Position(a.number("confirmed")), Floor: election.Position(a.number("floor"))}
		if len(a.words) > 0 {
			w.Control = []election.Control{{EntryID: election.EntryID{Epoch: w.Epoch, Position: w.Prev.Position + 1}, Config: conf}}
		}
		c := &ownedlog.Change{Revision: rev, Command: election.Command{Kind: election.Append, Write: w}}
		for _, e := range strings.FieldsFunc(a.named["entries"], func(r rune) bool { return r == ',' }) {
			c.Entries = append(c.Entries, a.ownedEntry(e))
		}
		return c
	case "state-at":
		at := a.mark(a.named["at"])
		return &ownedlog.Change{Revision: rev, Command: election.Command{Kind: election.Install, Epoch: a.epoch(a.next()), EntryID: at,
			Control: election.Control{EntryID: at, Config: conf}}}
	case "own-stage":
		d, _ := sc.stagedState()
		if len(a.words) > 0 {
			d[0]++
		}
		return &ownedlog.Stage{EntryID: a.mark(a.named["at"]), Digest: d}
	case "own-chunk":
		_, chunks := sc.stagedState()
		c := &ownedlog.Chunk{Copy: uint32(a.int(a.next())), Number: uint32(a.int(a.next()))}
		c.Rows = chunks[min(int(c.Number), len(chunks)-1)]
		return c
	case "own-unstage":
		return &ownedlog.Unstage{Copy: uint32(a.int(a.next()))}
	case "discard":
		return &ownedlog.Discard{EntryID: a.mark(a.next()), Reason: a.next()}
	case "rejoin":
		c := &ownedlog.Rejoin{Revision: rev, As: election.MemberID(a.int(a.next())), Incarnation: election.MemberID(a.int(a.next()))}
		c.Alone = len(a.words) > 0
		return c
	}
	return nil
}

func dumpOwnership(s *Snapshot) (string, error) {
	o := s.Ownership()
	r := o.Record
	var b strings.Builder
	owner, epoch := s.Owner()
	fmt.Fprintf(&b, "member %d of %d revision %d promised %v base %d last %v confirmed %d; %s owns it with %v", r.Self, o.Incarnation,
		o.Revision, r.Promised, r.Base, r.LastID(), r.Confirmed, owner, epoch)
	if s.Owns() {
		b.WriteString(", this region")
	}
	b.WriteByte('\n')
	log, err := s.Owned()
	if err != nil {
		return "", err
	}
	payloads, err := log.Payloads(log.Begins()+1, log.Held(), 1<<20)
	for i, payload := range payloads {
		if payload != nil {
			fmt.Fprintf(&b, "%d %s\n", int(log.Begins())+1+i, payload)
		}
	}
	return b.String(), err
}

// TestOwnershipIsKept: what a store was found with counts, whatever the configuration says later; and a store that has lost
// its record is not opened.
func TestOwnershipIsKept(t *testing.T) {
	fs := vfs.NewMem()
	cfg := twoRegions()
	m := openMachine(t, cfg, fs)
	if !m.State().Owns() {
		t.Fatal("region a does not own the shard")
	}
	want := m.State().Ownership()
	if res, ok := m.Apply(1, Encode(&Check{})).(Result); !ok || res.Code != Applied {
		t.Fatalf("%+v", res)
	}
	closeMachine(t, m)
	cfg.Owner = false
	cfg.Found = election.FoundOwned(9, election.Config{Number: 1, Highest: 9, Members: []election.Member{{ID: 9, Region: "a"}}}, 9)
	m = openMachine(t, cfg, fs)
	defer closeMachine(t, m)
	if got := m.State().Ownership(); !reflect.DeepEqual(got, want) {
		t.Errorf("found with %+v, open with %+v", want, got)
	}
	if m.State().Owns() {
		t.Error("a region that was restored under another number owns what its predecessor did")
	}
	if _, err := readOwnership(&cfg, nil, false, 1); err == nil {
		t.Error("a store without the record is taken")
	}
}
