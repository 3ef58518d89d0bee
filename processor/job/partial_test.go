package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestPartialAutoWaitsAtMostThreeSeconds(t *testing.T) {
	const file = `name: j
sources: [{topic: in, format: json, time: {field: ts, unit: s}, key: [k], aggregates: {n: count()}}]
window: {tumbling: 1s}
emit: {unreachable: {partial: %s}, sinks: [{kafka: {topic: out}}]}
`
	for partial, auto := range map[string]bool{"auto": true, "3s": false} {
		j, err := LoadJob("j.yaml", fmt.Appendf(nil, file, partial))
		if err != nil || j.Emit.Auto != auto || !j.Emit.Partial || j.Emit.PartialAfter != 3000 {
			t.Fatalf("%s: %+v, %v", partial, j, err)
		}
	}
	if _, err := LoadJob("j.yaml", fmt.Appendf(nil, file, "automatic")); err == nil || !strings.Contains(err.Error(), "auto, or a duration") {
		t.Errorf("a misspelling: %v", err)
	}
}
