package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// TestSourcesGoWhereTheirFunctionIs, and away from a worker on which it does not answer.
func TestSourcesGoWhereTheirFunctionIs(t *testing.T) {
	with := func(signature string) *workerFunctions {
		return &workerFunctions{functions: map[string]string{signature: ""}}
	}
	workers := map[string]*workerFunctions{"a": with("f 1"), "b": with("f 1"), "c": with("f 2")}
	task, other, now := Task{Source: crdt.Source{Partition: 1}}, Task{Source: crdt.Source{Partition: 2}}, time.Unix(1e9, 0)
	check := func(when string, task Task, signature, want string) {
		t.Helper()
		got := candidates(now, map[Task]string{task: signature}, workers)[task]
		if slices.Sort(got); fmt.Sprint(got) != want {
			t.Errorf("%s: it may go to %v, want %s", when, got, want)
		}
	}
	waits := func(worker string, seconds int) {
		for range seconds + 1 {
			now = now.Add(time.Second)
			workers[worker].unanswered(now, task)
		}
	}
	check("version 1", task, "f 1", "[a b]")
	check("version 2", task, "f 2", "[c]")
	check("nobody has it", task, "f 3", "[]")
	waits("a", 20)
	now = now.Add(20 * time.Second)
	waits("a", 20)
	check("it has waited twice, and not for long", task, "f 1", "[a b]")
	waits("a", 10)
	check("it has waited for long", task, "f 1", "[b]")
	check("another source", other, "f 1", "[a b]")
	waits("b", 30)
	check("all have failed", task, "f 1", "[a b]")
	now = now.Add(avoidFor - 10*time.Second)
	check("the first failure is forgotten", task, "f 1", "[a]")
	workers["old"] = &workerFunctions{}
	check("a worker that does not tell", other, "f 2", "[c old]")
}

// A task goes to one of its candidates, none of them has two tasks fewer than its worker, and nothing moves the next time.
func TestTasksAreBalancedAmongTheirCandidatesAndStayPut(t *testing.T) {
	workers := []string{"a", "b", "c", "d"}
	rapid.Check(t, func(t *rapid.T) {
		var tasks []Task
		among, before := map[Task][]string{}, map[Task]string{}
		for i := range rapid.Int32Range(0, 12).Draw(t, "tasks") {
			task := Task{Source: crdt.Source{Partition: i}}
			tasks, before[task] = append(tasks, task), rapid.SampledFrom(workers).Draw(t, "before")
			among[task] = rapid.SliceOfNDistinct(rapid.SampledFrom(workers), 1, 4, rapid.ID).Draw(t, "among")
		}
		got, load := Assign(tasks, workers, before, among), map[string]int{}
		for _, w := range got {
			load[w]++
		}
		for _, task := range tasks {
			if !slices.Contains(among[task], got[task]) || slices.ContainsFunc(among[task], func(w string) bool { return load[w]+2 <= load[got[task]] }) {
				t.Fatalf("%v goes to %q of %q, with the loads %v", task.Source, got[task], among[task], load)
			}
		}
		if again := Assign(tasks, workers, got, among); !maps.Equal(again, got) {
			t.Fatalf("%v, and then %v", got, again)
		}
	})
}

func TestOnlyAReportWithOtherFunctionsHurriesTheNextAssignment(t *testing.T) {
	c := newFixture(t).c
	c.mu.members["w1"] = &worker{}
	for i, x := range []struct {
		signature string
		hurries   bool
	}{{"f 1", true}, {"f 1", false}, {"f 2", true}} {
		c.mu.current = time.Unix(1, 0)
		err := c.report(t.Context(), "w1", &regionv1.WorkerReport{TellsFunctions: true, Functions: []*regionv1.WorkerFunction{{Signature: x.signature}}})
		if err != nil || c.mu.current.IsZero() != x.hurries {
			t.Errorf("report %d: error %v, and the assignment holds until %v", i, err, c.mu.current)
		}
	}
}
