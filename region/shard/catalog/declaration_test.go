package catalog

import (
	"errors"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt/wire"
)

// decided passes a command through its encoding, and returns a catalog that has merged its entries through theirs.
func decided(t *testing.T, r *Catalog, c Command) (*Catalog, error) {
	t.Helper()
	sent, body := reflect.New(reflect.TypeOf(c).Elem()).Interface().(Command), Reader{wire.Reader{B: c.AppendBody(nil)}}
	if sent.ReadBody(&body); body.Done() != nil {
		t.Fatal(body.Done())
	}
	entries, _, err := Writer{Nonce: 1}.Decide(sent, r, Deployment{})
	if err != nil {
		return r, err
	}
	var merge Merge
	merged := Reader{wire.Reader{B: new(Merge{entries}).AppendBody(nil)}}
	if merge.ReadBody(&merged); merged.Done() != nil {
		t.Fatal(merged.Done())
	}
	r, _ = r.Merged(merge.Entries)
	return r, nil
}

func TestADeclarationChangesOnlyFromWhatItsCallerHasSeen(t *testing.T) {
	r := New()
	for _, step := range []struct {
		sql, seen, want string
		refused         bool
	}{
		{"first", "", "first", false},
		{"second", "", "first", true},
		{"first", "", "first", false},
		{"second", "first", "second", false},
		{"", "first", "second", true},
		{"", "second", "", false},
		{"third", "second", "", true},
	} {
		before := r
		had := string(before.Declaration("a"))
		var err error
		r, err = decided(t, r, &Declare{Epoch: 1, Name: "a", SQL: []byte(step.sql), Expected: DigestOf([]byte(step.seen))})
		if refused := err != nil && !errors.As(err, new(NoChange)); refused != step.refused || string(r.Declaration("a")) != step.want {
			t.Errorf("%+v gives %q, %v", step, r.Declaration("a"), err)
		}
		if string(before.Declaration("a")) != had {
			t.Errorf("%+v has changed the earlier catalog", step)
		}
	}
	if len(r.Declarations()) > 0 {
		t.Errorf("%v are left", r.Declarations())
	}
}

func TestASwapChangesOnlyTheFileThatItsCallerHasSeen(t *testing.T) {
	swap := func(file, seen string) *JobSwap {
		j := JobBegin{Lineage: Lineage{Job: "a", Generations: []Generation{{Number: 1, Name: "a", Rate: Unlimited}}}}
		j.JobApplyTagged = JobApplyTagged{JobApply{Name: "a", File: []byte(file)}, Tag{1}}
		return &JobSwap{JobBatch{Epoch: 1, Jobs: []JobBegin{j}}, []Expected{{"a", DigestOf([]byte(seen))}}}
	}
	r := New()
	for _, step := range []struct {
		command Command
		want    string
		refused bool
	}{
		{swap("view", ""), "view", false},
		{swap("another", ""), "view", true},
		{swap("view and sink 1", "view"), "view and sink 1", false},
		{swap("view and sink 1", "view"), "view and sink 1", false},
		{swap("view and sink 2", "view"), "view and sink 1", true},
		{&JobDelete{Epoch: 1, Name: "a"}, "", false},
		{swap("view and both sinks", "view and sink 1"), "", true},
	} {
		var err error
		r, err = decided(t, r, step.command)
		live, _ := r.Serving("a")
		if refused := err != nil && !errors.As(err, new(NoChange)); refused != step.refused || string(live.File) != step.want {
			t.Errorf("%+v gives %q, %v", step.command, live.File, err)
		}
	}
}
