package pipe

import (
	"reflect"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestACopyHasEveryByteAndItsPointNamesNoRecord(t *testing.T) {
	j, err := job.LoadPipe(job.CopyingPipe(&plan.Input{CopyOf: "Shop." + strings.Repeat("x", 200), Topic: "007"}))
	if err != nil {
		t.Fatal(err)
	}
	m, err := NewMaker(j, source)
	if err != nil {
		t.Fatal(err)
	}
	headers := []crdt.Header{{Key: "h"}}
	poll := m.Look([]log.Record{{Offset: 3, Timestamp: 77, Key: []byte{0xff}, Value: []byte{}, Headers: headers}, {Offset: 9, Timestamp: 5, Key: []byte("k")}})
	var got []log.Message
	at, err := m.Make(crdt.FirstPoint(source, 0), poll, nil, func(part []log.Message) error { got = append(got, part...); return nil })
	want := []log.Message{{Topic: "007", Partition: source.Partition, Timestamp: 77, Key: []byte{0xff}, Value: []byte{}, Headers: headers},
		{Topic: "007", Partition: source.Partition, Timestamp: 5, Key: []byte("k")}}
	if err != nil || poll.Asked() != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	if at.Offset != 10 || at.Counts[crdt.Counted] != 2 || at.Last != (crdt.Hash{}) {
		t.Errorf("its point is %+v", at)
	}
}
