package foldlog

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestAStepOverManySourcesFitsIntoTheLog(t *testing.T) {
	p := fold.Progress{End: 1767225600000, Sources: map[crdt.Source]fold.Reached{}}
	for i := range int32(30_000) {
		source := crdt.Source{Region: "us-east", Topic: "payments.transactions.authorized.v1", Partition: i}
		p.Sources[source] = fold.Reached{Offset: rand.Int64N(1 << 34), Watermark: p.End + rand.Int64N(60_000)}
	}
	b, j := &Batch{head: Head{Done: p}, to: p, next: []byte("k")}, &plan.Plan{Name: "j"}
	entries, err := b.Entries(j)
	if err != nil {
		t.Fatal(err)
	}
	op, err := ownedtable.DecodeOp(entries[0].Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	var back Head
	if err := decode(nil, op.Sets[0].Value, back.read); err != nil || !reflect.DeepEqual(back.Done, p) || !reflect.DeepEqual(back.Open, &p) {
		t.Errorf("another progress comes back: %v", err)
	}
}

func TestAHeadThatFitsIsNotPacked(t *testing.T) {
	if value, err := new(Head).value(); err != nil || value[0] != version {
		t.Errorf("%x: %v", value, err)
	}
}
