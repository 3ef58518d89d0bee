package job_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
)

const foldFile = `name: cards
sources:
  - {topic: payments, format: json, time: {field: ts}, key: [card], takes: {amount: float, kind: text}, with: {kind: "'payment'"}}
  - {topic: blocks, format: json, time: {field: ts}, key: [card], takes: {kind: text}, with: {kind: "'block'"}}
fold: {call: cards.watch, version: 1, gives: {alert: text}}
`

func TestMistakesInAFoldAreRefusedWithTheReason(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"fold:", "window: {tumbling: 1m}\nfold:", `a job with a fold has no "window"`},
		{"fold:", "having: alert\nfold:", `a job with a fold has no "having"`},
		{"fold:", "emit: {from: every-region}\nfold:", "emitted only by the owner region"},
		{"takes: {kind: text}", "aggregates: {n: count()}", `"aggregates"`},
		{"takes: {kind: text}", "takes: {kind: text, amount: int}", "amount: int, an earlier source has float"},
		{"{alert: text}", "{time: int}", `fold.gives has "time"`},
		{"fold:", "emit: {sinks: [{kafka: {topic: out, format: avro}}]}\nfold:", "can't take the rows of a fold"},
		{"cards.watch", "watch", `fold.call is "watch"`},
		{"version: 1, ", "", `"version"`},
	} {
		_, err := job.LoadJob("job.yaml", []byte(strings.Replace(foldFile, c.old, c.new, 1)))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s: %v; want %s", c.new, err, c.want)
		}
	}
}

func TestAFoldsMeaningHasItsVersionAndInputsButNotItsInterval(t *testing.T) {
	j, err := job.LoadJob("job.yaml", []byte(foldFile))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		old, new string
		meaning  []string
	}{
		{"version: 1", "version: 1, every: 5s", nil},
		{"version: 1", "version: 2", []string{"fold.version"}},
		{"version: 1", "version: 1, forget_after: 1d", []string{"fold.forget_after"}},
		{"'block'", "'stop'", []string{"sources[1].takes"}},
	} {
		other, err := job.Load("job.yaml", []byte(strings.Replace(foldFile, c.old, c.new, 1)), job.PinsOf(j))
		if err != nil {
			t.Fatal(err)
		}
		if meaning, _ := j.Diff(other); !slices.Equal(meaning, c.meaning) {
			t.Errorf("with %s the meaning differs in %q, want %q", c.new, meaning, c.meaning)
		}
	}
}
