package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnIdentityNamesColumnsOfRowsThatGoByEventTime(t *testing.T) {
	const file = `{name: j, stages: {firsts: {sources: [{topic: in, format: json, time: ts, key: [id], aggregates: {n: first(n)}}], window: {global: true}}},
		sources: [{stage: firsts%s}], select: {n: n, id: id}, identity: %s}`
	for _, c := range []struct{ time, identity, want string }{
		{", time: event", "{columns: [id], within: 1s}", "&{[1] 1000}"},
		{", time: event", "{columns: [di]}", `unknown name "di"`},
		{", time: event", "{columns: []}", "identity.columns"},
		{", time: event", "{within: 1s}", `lacks "columns"`},
		{"", "{columns: [id]}", "only for a select whose rows go by event time"},
	} {
		j, err := LoadJob("j.yaml", fmt.Appendf(nil, file, c.time, c.identity))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(j.Last().Identity)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s gives %s, want %s", c.identity, got, c.want)
		}
	}
}
