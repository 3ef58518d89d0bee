package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// slowJob reads two topics, and keeps a window for a second after time has passed it.
const slowJob = `name: both
sources:
  - {topic: quick, format: json, time: {field: ts, unit: ms}, key: [who], idle_after: 1s, aggregates: {quick: count()}}
  - {topic: slow, format: json, time: {field: ts, unit: ms}, key: [who], idle_after: 1s, aggregates: {slow: count()}}
window: {tumbling: 1s}
retention: 1s
side_outputs: {late: {topic: late}}
`

// Time continues without a source that is silent. What it brings then may find its windows gone: it is counted and written aside, and its source says so, as the job
// does, also after its node was killed.
func TestASourceSaysWhatExpired(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := startDev(t, dir, "--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", writeJob(t, slowJob))
	began := time.Now().Add(-time.Hour).UnixMilli()
	produce := func(topic string, second int64) {
		lines := filepath.Join(t.TempDir(), "lines")
		var text []byte
		for who := range 8 {
			text = fmt.Appendf(text, `{"ts":%d,"who":%d}`+"\n", began+1000*second, who)
		}
		if err := os.WriteFile(lines, text, 0o600); err != nil {
			t.Fatal(err)
		}
		must(t, "produce", topic, lines, "--data", dir)
	}
	type source struct {
		Topic            string
		Idle             bool
		Counted, Expired uint64
	}
	var slow source
	shown := func() (sum uint64, said string) {
		out := must(t, append([]string{"job", "show", "both", "--output", "json"}, d.endpoint(east)...)...)
		var job struct {
			Expired uint64
			Sources []source
		}
		if err := json.Unmarshal(out, &job); err != nil {
			t.Fatal(err)
		}
		for _, s := range job.Sources {
			if s.Topic == "slow" {
				slow = s
			}
		}
		return job.Expired, fmt.Sprintf("%+v", job)
	}
	produce("slow", 0)
	for second := int64(60); slow.Expired == 0; second += 60 {
		await(t, settleWithin, "the slow source to be idle", func() (bool, string) {
			_, said := shown()
			return slow.Idle, said
		})
		produce("quick", second)
		before := slow.Counted
		produce("slow", 1)
		await(t, settleWithin, "its events to be counted", func() (bool, string) {
			sum, said := shown()
			return slow.Counted == before+8 && slow.Expired == sum, said
		})
	}
	before := slow
	d.kill(east, 0)
	produce("slow", 1)
	d.restart(east, 0)
	await(t, settleWithin, "the events after the kill to be counted", func() (bool, string) {
		_, said := shown()
		return slow.Counted == before.Counted+8, said
	})
	if sum, said := shown(); slow.Expired != sum || sum <= before.Expired {
		t.Fatalf("%d had expired before the kill; now %s", before.Expired, said)
	}
	tr := newTraffic(t, d, nil)
	if err := tr.clients[east].ProduceSync(t.Context(), &kgo.Record{Topic: "late", Value: []byte("end")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var aside []string
	tr.consume(east, settleWithin, "the side output", func(rec *kgo.Record) (bool, string) {
		if strings.HasPrefix(header(rec, "reason"), "expired") {
			aside = append(aside, header(rec, "offset"))
		}
		return string(rec.Value) == "end", "its end has not come"
	}, "late")
	if slices.Sort(aside); len(aside) != int(slow.Expired) || len(slices.Compact(slices.Clone(aside))) != len(aside) {
		t.Errorf("%d records have expired, and these offsets are aside: %v", slow.Expired, aside)
	}
}
