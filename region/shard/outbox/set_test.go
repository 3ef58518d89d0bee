package outbox

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Every generation stores this outbox, whether or not the job has its outlet.
func TestTheOutboxOfFormat1IsStoredWithoutAName(t *testing.T) {
	first := New()
	for _, outlets := range [][]string{nil, {"kafka"}} {
		s := NewSet().Fit(newGeneration(t), id, outlets, 7)
		if got, want := s.Append(nil), first.Append(nil); !bytes.Equal(got, want) {
			t.Errorf("outlets %q are stored as %x, want %x", outlets, got, want)
		}
	}
	plan := &Batch{Generation: id, N: 1}
	if got := To("kafka", plan); got != plan {
		t.Errorf("its command is wrapped: %+v", got)
	}
	if got, ok := To("webhook a", plan).(*For); !ok || got.Outlet != "webhook a" {
		t.Errorf("the command of a named outlet is %+v", got)
	}
}

func TestAnUnusedOutboxKeepsItsPlansAndIsNotFound(t *testing.T) {
	g, both, hook := newGeneration(t), []string{"kafka", "webhook a"}, []string{"webhook a"}
	s := NewSet().Fit(g, id, both, 7)
	s.Find("kafka").Last = 3
	r := &catalog.Reader{Reader: wire.Reader{B: s.Fit(g, id, hook, 8).Append(nil)}}
	s = ReadSet(r)
	if s.Loaded(hook); r.Done() != nil || s.Find("kafka") != nil || s.Index("") != 0 || s.Index("kafka") >= 0 {
		t.Fatalf("without its sink the set is %+v: %v", s, r.Err)
	}
	if s = s.Fit(g, id, both, 9); s.Find("kafka").Last != 3 || s.Find("webhook a").Last != 7 {
		t.Errorf("with its sink again the set is %+v", s)
	}
}

// A shard that can't read its outboxes does not open.
func TestTheOutboxesOfTheLargestJobAreRead(t *testing.T) {
	var outlets []string
	for i := range plan.MaxEdges + job.MaxSinks {
		outlets = append(outlets, fmt.Sprint("webhook ", i))
	}
	r := &catalog.Reader{Reader: wire.Reader{B: NewSet().Fit(newGeneration(t), id, outlets, 7).Append(nil)}}
	if s := ReadSet(r); r.Done() != nil || len(s) != 1+len(outlets) {
		t.Errorf("%d of %d outboxes are read: %v", len(s)-1, len(outlets), r.Err)
	}
}
