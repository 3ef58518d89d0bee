package peer

import (
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

func source(region string, partition int32) crdt.Source {
	return crdt.Source{Region: crdt.RegionID(region), Topic: "t", Partition: partition}
}

// What is told bit by bit adds up to the whole.
func TestSummariesAreToldByWhatChanged(t *testing.T) {
	a, b := source("a", 0), source("b", 0)
	first := &Summary{Generation: crdt.GenerationID{1}, Horizon: crdt.MinTime, Watermark: 5, Floor: crdt.MinTime,
		Points: PointsOf(crdt.Frontier{a: crdt.FirstPoint(a, 0), b: crdt.FirstPoint(b, 7)})}
	second := *first
	second.Points = PointsOf(crdt.Frontier{a: crdt.FirstPoint(a, 0).After(0, crdt.Hash{1}, 9, crdt.Counted), b: crdt.FirstPoint(b, 7)})
	second.Declared, second.Idle, second.Floor = []crdt.RegionID{"a", "b"}, []crdt.Source{a}, 3

	reported := newPeerSummaries()
	var tell teller
	for i, s := range []*Summary{first, &second} {
		list := tell.changes(time.Time{}, []*Summary{s})
		if err := reported.take(list, uint64(10+i)); err != nil {
			t.Fatal(err)
		}
		if got := reported.told[s.Generation]; !reflect.DeepEqual(got, s) {
			t.Errorf("told %+v, want %+v", got, s)
		}
	}
	if list := tell.changes(time.Time{}, []*Summary{&second}); len(list) > 0 {
		t.Errorf("nothing changed, and %v was told", list)
	}
	same := second
	same.Points = PointsOf(second.Points.Frontier())
	if list := tell.changes(time.Time{}, []*Summary{&same}); len(list) > 0 {
		t.Errorf("nothing changed, and %v was told", list)
	}
	tell.changes(time.Time{}, []*Summary{first})
	if m := tell.changes(time.Time{}, []*Summary{&second}); len(m) != 1 {
		t.Fatal("a change was not told")
	} else if f, err := crdt.DecodeFrontier(m[0].Frontier); err != nil || len(f) != 1 {
		t.Errorf("%d sources were told, 1 has moved (%v)", len(f), err)
	}
	if at := reported.changed[originKey{first.Generation, "a"}]; at != 11 {
		t.Errorf("a changed at %d", at)
	}
}

func FuzzSummary(f *testing.F) {
	s := source("a", 0)
	m := (&Summary{Generation: crdt.GenerationID{1}, Declared: []crdt.RegionID{"a"}, Idle: []crdt.Source{s}}).
		encode(crdt.Frontier{s: crdt.FirstPoint(s, 3)})
	seed, err := proto.Marshal(m)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		m := &peerv1.Standing{}
		if proto.Unmarshal(b, m) != nil {
			return
		}
		s, err := decodeSummary(m)
		if err != nil {
			return
		}
		again, err := decodeSummary(s.encode(s.Points.Frontier()))
		if err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("%+v comes back as %+v (%v)", s, again, err)
		}
	})
}
