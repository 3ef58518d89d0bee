package answer

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestATypeIsListedOnlyIfAllServingGenerationsHaveIt(t *testing.T) {
	typed := func(types string) *plan.Plan {
		p, err := job.LoadJob("j.yaml", []byte(`{name: j, window: {tumbling: 1h}, types: `+types+`, sources: [{topic: t, format: json, time: ts,
  key: {doc: string(doc)}, aggregates: {day: max(timestamp(d)), at: max(timestamp(a))}}]}`))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	newest := typed("{doc: jsonb, day: date, at: timestamp}")
	for other, want := range map[*plan.Plan]string{
		newest: "map[at:timestamp day:date doc:jsonb] [day] [doc]",
		typed("{doc: text, day: timestamptz, at: timestamptz}"): "map[at:timestamp] [] []",
	} {
		var j watershedv1.Job
		ListTypes(&j, newest, []*plan.Plan{other})
		if got := fmt.Sprint(j.Types, j.Dates, j.Documents); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
