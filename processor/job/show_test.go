package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

const showing = `name: a
sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count(), total: sum(x)}}]
window: {tumbling: 1m}
derive: {mean: total / n}
`

func TestShowChoosesAndOrdersTheValuesOfRows(t *testing.T) {
	for show, want := range map[string]string{"[mean, n]": "[mean n]", "[]": "[]"} {
		j := mustParse(t, showing+"show: "+show)
		if got := fmt.Sprint(lists.Map(j.Last().ValueColumns(), func(c plan.RowColumn) string { return c.Name })); got != want {
			t.Errorf("show: %s gives the columns %s", show, got)
		}
		if meaning, _ := j.Diff(mustParse(t, showing)); fmt.Sprint(meaning) != "[show]" {
			t.Errorf("show: %s changes %v of the meaning", show, meaning)
		}
	}
	for show, want := range map[string]string{"[maen]": `5:8: show: unknown value "maen" (did you mean "mean"?)`, "[n, n]": `5:11: duplicate "n"`, "[k]": "always have their window and key"} {
		if _, err := LoadJob("f", []byte(showing+"show: "+show)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("show: %s: %v, want %s", show, err, want)
		}
	}
}

func TestAValueNamedAsABoundIsPinnedEvenIfItIsNotShown(t *testing.T) {
	file := strings.Replace(showing, "mean:", "window_end:", 1) + "nulls: sql\nshow: [n]\n"
	if _, err := Load("a.yaml", []byte(file), PinsOf(mustParse(t, file))); err != nil {
		t.Errorf("the job can't be read with its own pins: %v", err)
	}
}
