package lifecycle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
)

func TestAJobWhoseRowsCouldOvertakeEachOtherSaysWhatItsOrderCosts(t *testing.T) {
	const file = `{name: v, sources: [{stage: s}], select: {shop: shop}, keep_order: [shop], %s
		stages: {s: {sources: [{topic: t, format: json, time: ts, key: [id], aggregates: {shop: first(shop)}}], window: {global: true}}},
		emit: {sinks: [{kafka: {topic: out, form: append, %s}}%s]}}`
	const early, final, hook = "corrections: append", "corrections: reject", ", {webhook: {target: hook}}"
	for _, c := range []struct {
		option, sink, more string
		running            int
		oneShard           bool
		want               string
	}{
		{"", early, "", 0, true, "the job runs on one shard"},
		{"", early, "", 1, true, ""},
		{"", early, "", 2, true, "job rescale v --parallelism 1"},
		{"parallelism: 1,", early, "", 0, false, ""},
		{"parallelism: all,", early, "", 0, false, "remove its parallelism. To keep their order on any number, have them wait"},
		{"", early, hook, 0, false, "a job of its own"},
		{"", final, "", 0, false, ""},
	} {
		j, err := job.LoadJob("v.yaml", fmt.Appendf(nil, file, c.option, c.sink, c.more))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(overtakingWarnings(j, c.running, 8), "")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") || j.StartsOnOneShard() != c.oneShard || j.Autoscales != (c.sink == final) {
			t.Errorf("%+v: it starts on one shard: %t, widens: %t, and warns %q", c, j.StartsOnOneShard(), j.Autoscales, got)
		}
	}
}
