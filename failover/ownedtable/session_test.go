package ownedtable

import (
	"testing"

	"github.com/watershed-db/watershed/failover/election"
)

// A client continues under its session where the new owner lacks any number of its operations, which only a lost owner had taken: and
// what is tried again still counts once, as far back as Window.
func TestASessionGoesOnBehindALostOwner(t *testing.T) {
	s := store{}
	last := election.Position(founded)
	take := func(sequence uint64) (res Result) {
		last++
		op := Op{Kind: Put, Time: 1, Key: []byte("k"), ID: ID{Session: Session{Born: 1, Nonce: 1}, Sequence: sequence}}
		s.command(t, func(l *Log) {
			res = l.Take(LogEntry{EntryID: election.EntryID{Epoch: 1, Position: last}, Payload: op.Append(nil)})
		})
		return res
	}
	const far = 20 * Window
	for _, x := range []struct {
		sequence uint64
		outcome  Code
		again    bool
	}{
		{1, Applied, false}, {2, Applied, false},
		{far, Applied, false}, {far, Applied, true},
		{far - Window + 1, Applied, false}, {far - Window + 1, Applied, true}, // was in progress
		{far - Window, Forgotten, false}, {2, Forgotten, false},
		{far + 1, Applied, false}, {far - Window + 1, Forgotten, false},
	} {
		if r := take(x.sequence); r.Code != x.outcome || r.Again != x.again {
			t.Errorf("sequence %d at %d: %v, again %v", x.sequence, last, r.Code, r.Again)
		}
	}
	outcomes := 0
	for key := range s {
		if len(key) > copySize && key[copySize] == keyResult && key[:copySize] == copyKey(1) {
			outcomes++
		}
	}
	if outcomes != 2 {
		t.Errorf("%d outcomes are kept, not those of the last two", outcomes)
	}
}

// reads notes which kinds of values are read, and how often one is missing.
type reads struct {
	store
	kinds  map[byte]int
	missed int
}

func (r *reads) Get(key []byte) ([]byte, error) {
	if key[0] == keyState {
		r.kinds[key[copySize]]++
	} else {
		r.kinds[key[0]]++
	}
	if r.store[string(key)] == nil {
		r.missed++
	}
	return r.store.Get(key)
}

// A row and a missing value are what a large database takes longest to find.
func TestAPutReadsItsRowOnceAndSeeksNothingInVain(t *testing.T) {
	s := store{}
	put := func(l *Log, n uint64) {
		op := Op{Kind: Put, Time: 1, Key: []byte("k"), ID: ID{Session: Session{Born: 1, Nonce: 1}, Sequence: n}}
		l.Take(LogEntry{EntryID: entryID(1, founded+n), Payload: op.Append(nil)})
		l.Drop(election.Position(founded + n - 1))
	}
	for n := range uint64(Window) {
		s.command(t, func(l *Log) { put(l, n+1) })
	}
	r := &reads{store: s, kinds: map[byte]int{}}
	l := Open(r)
	put(l, Window+1)
	if err := l.Close(new(batch)); err != nil || r.kinds[keyRow] != 1 || r.kinds[keyBefore] != 0 || r.missed > 0 {
		t.Errorf("%d rows and %d before-images were read, and %d values missed: %v", r.kinds[keyRow], r.kinds[keyBefore], r.missed, err)
	}
}
