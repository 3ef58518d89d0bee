package crdt

import (
	"reflect"
	"slices"
	"testing"
)

func someEvents() (events []Event, cell []byte) {
	a, b := &Source{Region: "east", Topic: "in"}, &Source{Input: 1, Region: "west", Topic: "other", Partition: 3, Incarnation: 1}
	values := string(AppendValues(nil, Null(), Float(2), Int(-1), Text("a\x00b"), Bool(true)))
	events = []Event{{Order{-5, a, 0}, 0, -5, values}, {Order{-5, a, 0}, 1, -5, values}, {Order{1, b, 1 << 40}, 0, 700, ""}, {Order{2, a, 1}, 0, 700, values}}
	c := NewCell(&Schema{Ops: []Op{OpDistinct, OpDistinct, OpDistinct}})
	for _, e := range slices.Backward(events) {
		c.Touch(e.Time)
		c.Add(int(e.Source.Input), e.Member(), e.Order)
	}
	return events, c.AppendTo(nil)
}

func TestEventsComeBackFromTheirCell(t *testing.T) {
	want, cell := someEvents()
	var got []Event
	if err := EachEvent(cell, func(e Event) { got = append(got, e) }); err != nil {
		t.Fatal(err)
	}
	if slices.SortFunc(got, CompareEvents); !reflect.DeepEqual(got, want) {
		t.Fatalf("%+v, want %+v", got, want)
	}
	values, err := DecodeValues(nil, []byte(got[0].Values))
	if want := []Value{Null(), Float(2), Int(-1), Text("a\x00b"), Bool(true)}; err != nil || !slices.Equal(values, want) {
		t.Fatalf("%v, %v; want %v", values, err, want)
	}
}

func FuzzEvents(f *testing.F) {
	_, cell := someEvents()
	f.Add(cell)
	f.Fuzz(func(t *testing.T, cell []byte) {
		_ = EachEvent(cell, func(e Event) {
			if values, err := DecodeValues(nil, []byte(e.Values)); err == nil && string(AppendValues(nil, values...)) != e.Values {
				t.Fatalf("%x has another encoding", e.Values)
			}
		})
	})
}
