package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestSinksRefuseWhatALaterStagesRowsCannotHave(t *testing.T) {
	const file = `{name: a, stages: {b: {sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1m}}},
		sources: [{stage: b, key: {%s: n}, aggregates: {m: count()}}], emit: {from: %s, sinks: [%s]}}`
	for _, c := range []struct{ key, from, sink, want string }{
		{"shard", "owner", "{kafka: {topic: out}}", ""},
		{"shard", "owner", "{postgres: {target: db, table: out}}", `would have the column "shard" twice`},
		{"sweep", "owner", "{files: {target: lake}}", `would have the column "sweep" twice`},
		{"size", "owner", "{webhook: {target: hook}}", ""},
		{"size", "every-region", "{webhook: {target: hook}}", "has no cursor"},
	} {
		_, err := LoadJob("job.yaml", fmt.Appendf(nil, file, c.key, c.from, c.sink))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
