package topic

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestARowThatIsTooLargeForItsTopicIsPutAside(t *testing.T) {
	for _, c := range []struct {
		form        string
		limit       int
		narrow      []string
		want, aside string // the sizes of the values, in limits
	}{
		{", form: rows", 600_000, []string{"narrow"}, "2 0 ", "2 "},
		{", form: append, corrections: append", 20_000, []string{"narrow"}, "2 0 ", "2 "},
		{", form: upsert", 20_000, []string{"narrow", rejectedTopic}, "null 2 0 ", "truncated "},
	} {
		k, _ := newKafka(t)
		for _, name := range c.narrow {
			_, err := k.cluster.(*kafka.Client).CreateTopic(t.Context(), name, 1, 1, map[string]string{"max.message.bytes": strconv.Itoa(c.limit)})
			succeeds(t, err)
		}
		j, err := job.LoadJob("large.yaml", []byte(`{name: test, sources: [{topic: in, format: json, time: ts, key: {k: string(k)}, aggregates: {s: max(string(s))}}],
  window: {tumbling: 1m}, emit: {from: every-region, sinks: [{kafka: {topic: narrow`+c.form+`}}]}}`))
		succeeds(t, err)
		var noise strings.Builder
		for noise.Len() < 2*c.limit {
			noise.WriteString(rand.Text())
		}
		s := emit.Spec{Deployment: "test", Stage: j.Last(), Epoch: 3, Sinks: j.Emit.Sinks}
		row := func(key, text string) rows.Row { return emittest.Typed(0, 1, crdt.Text(key), crdt.Text(text)) }
		rows := []rows.Row{row("a", noise.String()), row("b", strings.Repeat("x", 2*c.limit)), row("c", "small")}
		for range c.narrow { // only a refusal tells of a small limit
			if c.limit == 20_000 && emittest.Send(t, k, s, "1", rows...) == nil {
				t.Fatal("the broker has refused nothing")
			}
		}
		succeeds(t, emittest.Send(t, k, s, "1", rows...))
		sizes := func(topic string) (all string) {
			succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: topic}).Records(t.Context(), func(r *log.Record) error {
				switch {
				case r.Value == nil:
					all += "null "
				case r.Headers[len(r.Headers)-1].Key == "truncated":
					all += "truncated "
				default:
					all += fmt.Sprint(len(r.Value)/c.limit, " ")
				}
				return nil
			}))
			return all
		}
		if got, aside := sizes("narrow"), sizes(rejectedTopic); got != c.want || aside != c.aside || emittest.Rejected(t, k.Rejects, s) != 1 {
			t.Errorf("%+v: the topic has %q, and %q is aside", c, got, aside)
		}
	}
}
