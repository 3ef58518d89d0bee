package registry

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

// played returns a job that was given some commands. One that ends with a question mark has an unknown outcome.
func played(commands string) *item {
	s := &stage.Stage{Journal: journal.New(), Cluster: &cluster.Cluster{Regions: []*cluster.Region{{Name: "us"}, {Name: "eu"}}}}
	i := &item{name: "a", ids: [][]byte{{1}}}
	kinds := map[string]struct {
		history *history
		leaves  catalog.Effect[state]
	}{
		"apply":   {&i.existence, state.exists},
		"delete":  {&i.existence, i.isDeleted},
		"pause":   {&i.rate, func(s state) bool { return s.paused }},
		"replay":  {&i.replay, func(s state) bool { return s.version >= 2 || s.generations.Has([]byte{2}) }},
		"switch":  {&i.version, func(s state) bool { return s.version == 2 }},
		"rescale": {&i.parallelism, func(s state) bool { return s.parallelism == widened }},
	}
	for _, command := range strings.Fields(commands) {
		what, unknown := strings.CutSuffix(command, "?")
		i.deleting = i.deleting || what == "delete"
		_ = kinds[what].history.Give(s, what, kinds[what].leaves, func() (response, error) { // the history has the outcome
			if unknown {
				return response{}, errors.New("no response")
			}
			return response{Changed: true, Missing: []string{"eu"}}, nil
		})
	}
	return i
}

func TestEachKindOfCommandMustStand(t *testing.T) {
	first := state{id: []byte{1}, version: 1, parallelism: 1}
	for _, c := range []struct {
		commands string
		final    state
		wrong    string // the command that does not stand
	}{
		{"apply", first, ""},
		{"apply", state{}, "apply"},
		{"apply?", state{}, ""},
		{"apply pause delete?", state{}, ""},
		{"apply pause delete?", first, "pause"},
		{"apply delete", state{}, ""},
		{"apply delete", first, "delete"},
		{"apply delete", state{id: []byte{9}}, ""}, // a late try has applied it again
		{"apply pause", first, "pause"},
		{"apply pause", state{id: []byte{1}, paused: true}, ""},
		{"apply replay", first, "replay"},
		{"apply replay", state{id: []byte{1}, version: 1, generations: catalog.Generations{{Id: []byte{2}}}}, ""},
		{"apply switch", first, "switch"},
		{"apply replay switch", state{id: []byte{2}, version: 2}, ""},
		{"apply rescale", first, "rescale"},
		{"apply rescale?", first, ""},
	} {
		listed := map[string]state{}
		if c.final.exists() {
			listed["a"] = c.final
		}
		_, err := judge(catalog.View{}, []*item{played(c.commands)}, listed)
		if (err != nil) != (c.wrong != "") || (err != nil && !strings.HasPrefix(err.Error(), "a: "+c.wrong)) {
			t.Errorf("after %s it is %v, and the finding is %v", c.commands, c.final, err)
		}
	}
}

func TestAConflictExcusesNoLostJob(t *testing.T) {
	forked := catalog.View{Past: catalog.Past{Losses: tables.Losses{{Forced: true}}}, Conflicts: map[string]bool{"a": true}}
	if _, err := judge(forked, []*item{played("apply")}, nil); err == nil {
		t.Error("a job may vanish")
	}
	if _, err := judge(forked, []*item{played("apply switch")}, map[string]state{"a": {id: []byte{1}, version: 1}}); err != nil {
		t.Errorf("the other side's version may not serve: %v", err)
	}
}

func TestAJobThatNobodyAppliedIsFound(t *testing.T) {
	if _, err := judge(catalog.View{}, nil, map[string]state{"b": {id: []byte{1}}}); err == nil {
		t.Error("it is not found")
	}
}
