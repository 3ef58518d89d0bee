package emission

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

func TestCumulativeWindowsGoOutOneByOne(t *testing.T) {
	m, s := newMachineOf(t, withWindow("{cumulative: 30ms, every: 10ms, offset: 1ms}", "true")), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 5, 25)
	m.advance("b", "y", 15, 99)
	await(t, "two windows are sent", func() bool { return m.settled(21) })
	m.advance("a", "y", 12, 25)
	await(t, "the change is sent", func() bool { return m.settled(21) })
	m.advance("a", "x", 31, 41)
	await(t, "two more are sent", func() bool { return m.settled(41) })
	check(t, s, `.001-.011 x "n":1,"revision":1,"complete":true`,
		`.001-.021 x "n":1,"revision":1,"complete":true`, `.001-.021 y "n":1,"revision":1,"complete":true`,
		`.001-.021 y "n":2,"revision":2,"complete":true`,
		`.001-.031 x "n":1,"revision":1,"complete":true`, `.001-.031 y "n":2,"revision":2,"complete":true`,
		`.031-.041 x "n":1,"revision":1,"complete":true`)
}

// A plan is cut to about batchSlots rows, and always gets somewhere.
func TestPlansAreCutToABatchOfRowsAndAlwaysAdvance(t *testing.T) {
	tumbling, session := keyspace.Window{Kind: keyspace.Tumbling, Size: 10}, keyspace.Window{Kind: keyspace.Session, Size: 10}
	cumulative := keyspace.Window{Kind: keyspace.Cumulative, Size: 100, Every: 10}
	for name, c := range map[string]struct {
		window     keyspace.Window
		keys       int // at each slot time
		from, want int64
	}{
		"few keys":                       {tumbling, 10, 0, 1000},
		"some windows":                   {tumbling, batchSlots / 3, 0, 30},
		"one window":                     {tumbling, batchSlots + 1, 0, 10},
		"some cells":                     {session, batchSlots / 3, 9, 39},
		"one cell":                       {session, batchSlots + 1, 12, 19},
		"few keys that grow":             {cumulative, 10, 0, 1000},
		"some periods":                   {cumulative, batchSlots / 25, 0, 200},
		"some windows of a period":       {cumulative, batchSlots / 4, 20, 60},
		"one window of the first period": {cumulative, batchSlots, crdt.MinTime, 10},
	} {
		cutter, more := &cutter{window: c.window, most: batchSlots, from: c.from, to: 1000}, true
		time, _, _ := c.window.Place(0, crdt.MinTime, 0)
		for ; more && time <= 1000; time = c.window.NextSlot(time) {
			for k := 0; more && k < c.keys; k++ {
				more = cutter.see(crdt.Slot{Time: time, Key: []byte{byte(k)}})
			}
		}
		if got := cutter.end(); got != c.want {
			t.Errorf("%s: the plan ends at %d, want %d", name, got, c.want)
		}
	}
}

// Without counting, a plan ends with the first window that has slots.
func TestAPlanWithoutCountingEndsAtTheFirstWindowWithSlots(t *testing.T) {
	for _, c := range []struct {
		window           keyspace.Window
		from, slot, want int64
	}{
		{keyspace.Window{Kind: keyspace.Tumbling, Size: 10}, 0, 10, 10},
		{keyspace.Window{Kind: keyspace.Tumbling, Size: 10}, 0, 500, 500},
		{keyspace.Window{Kind: keyspace.Hopping, Size: 30, Every: 10}, 20, 30, 30},
	} {
		cutter := &cutter{window: c.window, most: 1, from: c.from, to: 1000}
		if more := cutter.see(crdt.Slot{Time: c.slot}); more || cutter.end() != c.want {
			t.Errorf("%+v: it wants more slots: %v; the plan ends at %d", c, more, cutter.end())
		}
	}
}

func TestTheKeysOfACumulativeWindowAreCountedWithoutAllTheirSlices(t *testing.T) {
	m := newMachineOf(t, withWindow("{cumulative: 200ms, every: 10ms}", "true"))
	slicesOf := map[string]int{"x": 20, "x\x00": 1, "xx": stepsPerSeek, "y": 20}
	for key, n := range slicesOf {
		for i := range int64(n) {
			m.advance("a", key, 10*i, 0)
		}
	}
	m.advance("a", "x", 200, 0) // the next period
	snap, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	it, err := snap.Iter(snap.Generation(m.id).Result().Holders()[0], 0, 400)
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	c := &cutter{window: m.j.First().Window, most: batchSlots, to: 400}
	if c.walk(it, 0); c.keys != len(slicesOf) || c.slots != 3*stepsPerSeek+2 {
		t.Errorf("it finds %d keys in %d slots", c.keys, c.slots)
	}
}
