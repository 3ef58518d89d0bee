package remote

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// started returns a processor that serves, or has failed to start. Its function says the zone, which tells it from others.
func started(t *testing.T, zone string, env ...string) *Processor {
	t.Helper()
	p := start(t, Config{Env: append(env, "TZ="+zone)})
	if _, err := p.Describe(t.Context()); err != nil && !errors.Is(err, ErrDown) {
		t.Fatal(err)
	}
	return p
}

// answeredBy checks which processor a roster asks.
func answeredBy(t *testing.T, r *Roster, zone string) {
	t.Helper()
	a, err := r.Call(t.Context(), act(t), records(1, map[int]string{0: "zone"}))
	if err != nil {
		t.Fatal(err)
	}
	if got := a.Value(0, 1).Text(); got != zone {
		t.Fatalf("%s answers; want %s", got, zone)
	}
}

// prunes checks which processors Prune ends.
func prunes(t *testing.T, r *Roster, jobs []*plan.Plan, want ...*Processor) {
	t.Helper()
	if ended, _ := r.Prune(jobs); !slices.Equal(ended, want) {
		t.Fatalf("it ends %v; want %v", ended, want)
	}
}

func TestAReplacedProcessorFinishesItsCallWhileTheNewOneAnswers(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	var r Roster
	old := started(t, "old", "FIFO="+fifo)
	r.List(Set{old})
	process, done := act(t), make(chan error, 1)
	go func() {
		_, err := r.Call(t.Context(), process, records(1, map[int]string{0: "wait"}))
		done <- err
	}()
	held, err := os.OpenFile(fifo, os.O_WRONLY, 0) // returns when the function has begun
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()

	r.List(Set{started(t, "new")})
	answeredBy(t, &r, "new")
	prunes(t, &r, nil)
	held.Close()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	prunes(t, &r, nil, old)
}

func TestAReplacementThatDoesNotStartLeavesTheOldProcessorRunning(t *testing.T) {
	var r Roster
	old, broken := started(t, "old"), started(t, "broken", "START=never")
	r.List(Set{old})
	r.List(Set{broken})
	prunes(t, &r, nil)
	answeredBy(t, &r, "old")

	r.List(Set{started(t, "new"), started(t, "unrelated", "START=never")})
	prunes(t, &r, nil, broken, old)
	answeredBy(t, &r, "new")
}

func TestAnUnlistedProcessorRunsForAsLongAsAJobCallsIt(t *testing.T) {
	for name, file := range map[string]string{"function": actJob, "fold": `{name: acts, fold: {call: tests.acts, version: 1, gives: {said: text}},
  sources: [{topic: acts, format: json, time: {field: ts}, key: [k], takes: {what: text}}]}`} {
		t.Run(name, func(t *testing.T) {
			j, err := job.LoadJob("job.yaml", []byte(file))
			if err != nil {
				t.Fatal(err)
			}
			var r Roster
			old := started(t, "old")
			r.List(Set{old})
			r.List(Set{started(t, "new", "VERSION=next")})
			prunes(t, &r, []*plan.Plan{j})
			answeredBy(t, &r, "old")

			prunes(t, &r, nil, old)
			if err := r.Check(t.Context(), act(t)); !errors.Is(err, ErrFunction) {
				t.Errorf("the old version is still there: %v", err)
			}
		})
	}
}

func TestAProcessorThatIsDownIsAskedLast(t *testing.T) {
	var r Roster
	r.List(Set{started(t, "first", "ONCE="+filepath.Join(t.TempDir(), "once")), started(t, "second")})
	if _, err := r.Call(t.Context(), act(t), records(1, map[int]string{0: "die"})); !errors.Is(err, ErrDown) {
		t.Fatal(err)
	}
	answeredBy(t, &r, "second")
}
