package catalog

import (
	"errors"
	"reflect"
	"testing"
)

func TestAnUndoIsOneEntryAndYieldsToOtherCallers(t *testing.T) {
	apply := func(file string) *JobApply { return &JobApply{Epoch: 1, Name: "j", File: []byte(file)} }
	begin := &JobBegin{JobApplyTagged{*apply("a"), Tag{1}}, Lineage{Job: "j", Generations: []Generation{{Number: 1, Name: "j"}}}}
	drop := &JobDelete{Epoch: 1, Name: "j"}
	prepared := enterAll(t, New(), begin)
	l, _ := prepared.Lineage("j")
	l = l.Clone()
	l.SetRate(nil, Unlimited)
	start := &SetLineage{1, l}
	changed := enterAll(t, prepared, start, apply("b"))
	for name, c := range map[string]struct {
		r         *Catalog // its last entry is undone
		meanwhile []Command
		like      Command
		refusal   error
	}{
		"new":                  {prepared, nil, drop, nil},
		"new, and started":     {prepared, []Command{start}, nil, errStarted},
		"new, and changed":     {prepared, []Command{apply("b")}, nil, ErrEdited},
		"new, and made anew":   {prepared, []Command{drop, begin}, nil, ErrEdited},
		"changed":              {changed, nil, apply("a"), nil},
		"changed twice":        {changed, []Command{apply("c")}, nil, ErrEdited},
		"changed, and deleted": {changed, []Command{drop}, nil, ErrEdited},
	} {
		r := enterAll(t, c.r, c.meanwhile...)
		var want Entry
		if c.like != nil {
			want, _ = c.like.Entry(r, Deployment{})
		}
		got, err := (&JobUndo{1, "j", GenerationOf(c.r.Last())}).Entry(r, Deployment{})
		if !errors.Is(err, c.refusal) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
