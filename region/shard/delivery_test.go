package shard

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// An older build would take each of these for the command without the new field.
func TestCommandsWithFieldsOfDeliveryNeedItsFormat(t *testing.T) {
	id, at := catalog.GenerationOf(1, 1), FeedCursor{Index: 9, Chain: 1 << 63, To: 20}
	marks := []SourceMark{{Source: crdt.Source{Region: "a", Topic: "events"}}}
	ahead := &Feed{Generation: id, Edge: 1, Cursor: at, Ahead: true, PartialWatermark: 17}
	release := &outbox.Batch{Generation: id, N: 1, To: 20, Release: outbox.Release{ByRow: true, Final: -3, Shown: 17}}
	for _, c := range []Command{
		ahead,
		&Feeds{List: []*Feed{ahead}},
		&FeedDone{Generation: id, Edge: 1, N: 4, Cursor: at, Eager: true},
		&Idle{Generation: id, Sources: marks, Idle: true, Through: 1_700_000_000_000},
		release,
		&Feed{Generation: id, Edge: 1, Cursor: at, Arrived: 1_700_000_000_000},
		outbox.To("postgres", release),
	} {
		raw := Encode(c)
		if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, c) || raw[1] != 17 {
			t.Errorf("%+v has format %d, and came back as %+v, %v", c, raw[1], got, err)
		}
	}
}

func TestTheArrivalOfRecordsStaysInTheirRegion(t *testing.T) {
	plain := examples(t)[KindAdvance-KindAddGeneration].(*Advance)
	plain.Expiry = nil
	for _, expiry := range []*crdt.Expiry{nil, {Horizon: 7}} {
		timed := *plain
		timed.Arrived, timed.Expiry = 1_700_000_000_000, expiry
		raw := Encode(&timed)
		if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, &timed) || raw[1] != 17 {
			t.Errorf("it has format %d, and came back as %+v, %v", raw[1], got, err)
		}
		if !bytes.Equal(ForPeers(raw), Encode(plain)) {
			t.Errorf("with the expiry %v, other regions get more than the records", expiry)
		}
	}
}

func TestThinnedArrivalsNeverLoseTheOldestRecord(t *testing.T) {
	var x arrivals
	id := stageID{number: 1}
	for i := range int64(10 * maxArrivals) {
		x.add(id, arrival{uint64(i + 1), 1000 + i})
	}
	list := x.of[id]
	if newest := (arrival{10 * maxArrivals, 999 + 10*maxArrivals}); len(list) > maxArrivals || list[0].at != 1000 || list[len(list)-1] != newest {
		t.Errorf("it keeps %v", list)
	}
}

func TestAnEagerDoneNeedsItsFormat(t *testing.T) {
	done := &outbox.Done{Generation: catalog.GenerationOf(1, 1), N: 4, Index: 9, All: true, Written: true, Eager: true}
	for _, c := range []Command{done, outbox.To("postgres", done)} {
		raw := Encode(c)
		if got, err := Decode(raw); err != nil || !outbox.ClosesEagerly(got) || raw[1] != 18 {
			t.Errorf("%+v has format %d, and came back as %+v, %v", c, raw[1], got, err)
		}
	}
}
