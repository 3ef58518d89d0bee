package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestAJobWithReadAsLoadsUnderItsOwnPins(t *testing.T) {
	const file = `{name: j, window: {global: true}, sources: [{topic: t, format: json, time: $timestamp, key: [k], read_as: %s,
  aggregates: {s: "sum(divide96(n, 3))"}}]}`
	j, err := LoadJob("job.yaml", fmt.Appendf(nil, file, "{value: risingwave}"))
	if err != nil {
		t.Fatal(err)
	}
	if pinned, err := Load("job.yaml", j.File, PinsOf(j)); err != nil || pinned.Meaning() != j.Meaning() {
		t.Errorf("it has another meaning: %v", err)
	}
	if _, err := LoadJob("job.yaml", fmt.Appendf(nil, file, "{types: {k: int}}")); !strings.Contains(fmt.Sprint(err), "has no effect") {
		t.Errorf("without a reader: %v", err)
	}
}
