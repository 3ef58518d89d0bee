package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// slowJob reads two topics, and keeps a window for a second after time has passed it.
const slowJob = `name: both
sources:
  - {topic: quick, format: json, time: {field: ts, unit: ms}, key: [who], idle_after: 1s, aggregates: {quick: count()}}
  - {topic: slow, format: json, time: {field: ts, unit: ms}, key: [who], idle_after: 1s, aggregates: {slow: count()}}
window: {tumbling: 1s}
retention: 1s
`

// Time continues without a source that is silent. What it brings then may find its windows gone: it is counted, and its source says so, as the job does.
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
		await(t, settleWithin, "its events to be counted", func() (bool, string) { // some may expire on their way, which the job alone knows
			sum, said := shown()
			return slow.Counted == before+8 && slow.Expired <= sum, said
		})
	}
}
