package transaction

import (
	"context"
	"errors"
	"slices"
	"testing"
)

var errStep = errors.New("the step fails")

// recorder is a sink that notes each step, and fails one.
type recorder struct {
	steps []string
	fails string
}

func (r *recorder) step(name string) error {
	r.steps = append(r.steps, name)
	if name == r.fails {
		return errStep
	}
	return nil
}

func (r *recorder) open() (Sink[int, string], error) { return r, r.step("fence") }
func (r *recorder) leads(context.Context) error      { return r.step("leads") }
func (r *recorder) from(cursors []string) error      { return r.step("from " + cursors[0]) }

func (r *recorder) Cursors(context.Context) ([]string, error) {
	return []string{"7"}, r.step("cursors")
}
func (r *recorder) Write(context.Context, []int) error       { return r.step("write") }
func (r *recorder) Commit(_ context.Context, c string) error { return r.step("commit " + c) }
func (r *recorder) Close()                                   { r.steps = append(r.steps, "close") }

var protocol = []string{"fence", "leads", "cursors", "from 7", "write", "commit 8"}

// play takes every step, also after one has failed.
func play(ctx context.Context, w *Writer[int, string], r *recorder) error {
	if err := w.Fence(r.open); err != nil {
		return errors.Join(err, w.Write(ctx, nil), w.Commit(ctx, "8"))
	}
	return errors.Join(w.Resume(ctx, r.leads, r.from), w.Write(ctx, nil), w.Commit(ctx, "8"))
}

func TestTheCursorIsReadAfterTheFenceAndBeforeAnyWrite(t *testing.T) {
	var w Writer[int, string]
	r := new(recorder)
	if err := errors.Join(play(t.Context(), &w, r), play(t.Context(), &w, r)); err != nil || !w.IsOpen() {
		t.Fatalf("open %t: %v", w.IsOpen(), err)
	}
	if want := slices.Concat(protocol, []string{"close"}, protocol); !slices.Equal(r.steps, want) {
		t.Errorf("the steps are %q, want %q", r.steps, want)
	}
}

func TestAFailureClosesTheSinkAndNothingFollowsIt(t *testing.T) {
	for i, step := range protocol {
		var w Writer[int, string]
		r, want := &recorder{fails: step}, slices.Clone(protocol[:i+1])
		if step != "fence" {
			want = append(want, "close")
		}
		if err := play(t.Context(), &w, r); !errors.Is(err, errStep) || w.IsOpen() || !slices.Equal(r.steps, want) {
			t.Errorf("%s fails: open %t after the steps %q, want %q: %v", step, w.IsOpen(), r.steps, want, err)
		}
	}
}

func TestAWriterThatHasNotResumedWritesNothing(t *testing.T) {
	var w Writer[int, string]
	r := new(recorder)
	if err := w.Resume(t.Context(), nil, r.from); !errors.Is(err, ErrOrder) {
		t.Errorf("resume without a fence: %v", err)
	}
	write, commit := func() error { return w.Write(t.Context(), nil) }, func() error { return w.Commit(t.Context(), "8") }
	for _, step := range []func() error{write, commit} {
		r.steps = nil
		if err := w.Fence(r.open); err != nil {
			t.Fatal(err)
		}
		if err := step(); !errors.Is(err, ErrOrder) || !slices.Equal(r.steps, []string{"fence", "close"}) {
			t.Errorf("the steps are %q: %v", r.steps, err)
		}
	}
}
