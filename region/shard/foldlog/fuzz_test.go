package foldlog

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/fold"
)

type record interface {
	encode() []byte
	read(*wire.Reader)
}

func FuzzRecords(f *testing.F) {
	p := fold.Progress{End: -3, Sources: map[crdt.Source]fold.Reached{{Region: "a", Topic: "in"}: {Offset: 7, Watermark: crdt.MinTime}}}
	all := []record{
		&Head{Job: "j", Done: p, Open: &p, Next: []byte("k"), Written: Position{1, 2, 3}, Keys: 4, Events: 5, Refused: 6, LastRefusal: "why"},
		&kept{fold.Held{State: []byte("{}"), Timers: []fold.Timer{{Name: "t", At: 9}}, Touched: -1}, 8},
		&Chunk{Position{1, 1, 30}, []fold.Row{{Key: []byte("k"), Time: 4, Number: 1, Values: []byte{0}}}},
		&Sent{Position{1, 1, 30}, map[string]Position{"kafka": {2, 2, 60}}},
	}
	fresh := func(like record) record { return reflect.New(reflect.TypeOf(like).Elem()).Interface().(record) }
	for _, r := range all {
		if back := fresh(r); decode(nil, r.encode(), back.read) != nil || !reflect.DeepEqual(back, r) {
			f.Errorf("%+v comes back as %+v", r, back)
		}
		f.Add(r.encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, like := range all {
			if r, back := fresh(like), fresh(like); decode(nil, b, r.read) == nil && (decode(nil, r.encode(), back.read) != nil || !reflect.DeepEqual(back, r)) {
				t.Errorf("%+v comes back as %+v", r, back)
			}
		}
	})
}
