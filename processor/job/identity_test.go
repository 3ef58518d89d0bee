package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnIdentityNamesTheStagesThatDeduplicate(t *testing.T) {
	const file = `{name: j, stages: {firsts: {sources: [{topic: in, format: json, time: ts, key: [id], aggregates: {n: first(n)}}], window: {global: true}}},
		sources: [{stage: firsts, time: event%s, identity: %s}`
	const selects = "}], select: {n: n}"
	for _, c := range []struct{ last, identity, want string }{
		{selects, "{firsts: 1s}", "map[0:1000]"},
		{selects, "{firsts: forever}", "map[0:0]"},
		{selects, "{frists: 1s}", `unknown stage "frists"`},
		{selects, "{firsts: long}", "identity.firsts"},
		{selects, "{}", "identity is empty"},
		{", aggregates: {n: sum(n)}}], window: {tumbling: 1m}", "{firsts: 1s}", "only for a select or a join"},
	} {
		j, err := LoadJob("j.yaml", fmt.Appendf(nil, file, c.last, c.identity))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(j.Last().Identity.Keys)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s gives %s, want %s", c.identity, got, c.want)
		}
	}
}
