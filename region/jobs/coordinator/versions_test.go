package coordinator

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestAJobThatAddsUpVersionsOrCopiesOfRowsIsRejectedInAnyOrder(t *testing.T) {
	load := func(file string) *plan.Plan {
		p, err := job.LoadEither("job.yaml", []byte(file))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	writer := func(window, form string) *plan.Plan {
		return load(`{name: writer, sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: ` + window +
			`, emit: {sinks: [{kafka: {topic: out, form: ` + form + `}}]}}`)
	}
	reader := func(source string) *plan.Plan {
		return load(`{name: reader, sources: [{format: json, time: ts, ` + source + `}], window: {tumbling: 1h}}`)
	}
	const global, minutes = "{global: true, every: 1s}", "{tumbling: 1m}"
	sums := reader("topic: out, aggregates: {n: sum(n)}")
	pipe := func(scope string) *plan.Plan {
		p, err := job.LoadPipe("pipe.yaml", []byte("{name: pipe, from: {topic: out, format: json}, select: {n: n}, to: {topic: piped}"+scope+"}"))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	const inTwo = ", scope: region, regions: [a, b]"
	counts := reader("topic: piped, aggregates: {n: count()}")
	for name, c := range map[string]struct {
		jobs     []*plan.Plan
		rejected bool
	}{
		"a sum of upserts":       {[]*plan.Plan{writer(global, "upsert"), sums}, true},
		"a sum of changing rows": {[]*plan.Plan{writer(global, "rows"), sums}, true},
		"a sum behind a pipe":    {[]*plan.Plan{writer(global, "upsert"), pipe(""), counts}, true},
		"a pipe in two regions":  {[]*plan.Plan{writer(minutes, "append"), pipe(inTwo), counts}, true},
		"a pipe in all regions":  {[]*plan.Plan{writer(minutes, "append"), pipe(""), counts}, false},
		"unique rows of a pipe":  {[]*plan.Plan{writer(minutes, "append"), pipe(inTwo), reader("topic: piped, unique: n, aggregates: {n: count()}")}, false},
		"a sum after a select": {[]*plan.Plan{writer(global, "upsert"), load(`{name: reader, window: {tumbling: 1h}, sources: [{stage: in, aggregates: {n: sum(n)}}],
			stages: {in: {sources: [{topic: out, format: json, time: ts}], select: {n: n}}}}`)}, true},
		"closed windows":   {[]*plan.Plan{writer(minutes, "rows"), sums}, false},
		"appended windows": {[]*plan.Plan{writer(minutes, "append"), sums}, false},
		"the latest value": {[]*plan.Plan{writer(global, "upsert"), reader("topic: out, key: [k], aggregates: {n: last(n)}")}, false},
		"a table": {[]*plan.Plan{writer(global, "upsert"), load(`{name: reader, sources: [{stage: in, aggregates: {n: sum(n)}}],
			stages: {in: {sources: [{topic: out, format: json, table: true, envelope: upsert, key: [k]}], select: {n: n}}}}`)}, false},
	} {
		for i, last := range c.jobs {
			if err := newMiscount(slices.Delete(slices.Clone(c.jobs), i, i+1), last); (err != nil) != c.rejected {
				t.Errorf("%s: applying %s last gives %v", name, last.Name, err)
			}
			if err := newMiscount(c.jobs, last); err != nil {
				t.Errorf("%s: applying %s again gives %v", name, last.Name, err)
			}
		}
	}
}
