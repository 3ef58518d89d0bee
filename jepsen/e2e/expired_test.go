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

// expiryDeployment is a deployment that runs slowJob, with records in one region.
type expiryDeployment struct {
	t *testing.T
	*dev
	began int64
	sent  uint64 // to the slow topic
	slow  slowSource
	quick slowSource
}

type slowSource struct {
	Region, Topic    string
	Idle             bool
	Counted, Expired uint64
}

func (x *expiryDeployment) produce(topic string, second int64) {
	lines := filepath.Join(x.t.TempDir(), "lines")
	var text []byte
	for who := range 8 {
		text = fmt.Appendf(text, `{"ts":%d,"who":%d}`+"\n", x.began+1000*second, who)
	}
	noError(x.t, os.WriteFile(lines, text, 0o600))
	must(x.t, "produce", east+"/"+topic, lines, "--data", x.dir)
	if topic == "slow" {
		x.sent += 8
	}
}

// await waits until the job's count of expired records and the slow source fulfil a condition.
func (x *expiryDeployment) await(what string, cond func(sum uint64) bool) {
	x.t.Helper()
	await(x.t, settleWithin, what, func() (bool, string) {
		r := watershed(x.t, nil, append([]string{"job", "show", "both", "--output", "json"}, x.endpoint(east)...)...)
		var job struct {
			Expired uint64
			Sources []slowSource
		}
		if err := json.Unmarshal(r.stdout, &job); err != nil {
			return false, fmt.Sprintf("%v: %s", err, r.stderr)
		}
		for _, s := range job.Sources {
			if s.Region == east && s.Topic == "slow" {
				x.slow = s
			}
			if s.Region == east && s.Topic == "quick" {
				x.quick = s
			}
		}
		return cond(job.Expired), fmt.Sprintf("%+v", job)
	})
}

func (x *expiryDeployment) counted() {
	x.t.Helper()
	x.await("the slow source's events to be counted", func(sum uint64) bool { return x.slow.Counted+x.slow.Expired == x.sent && x.slow.Expired == sum })
}

// beginToExpire moves time on until records of the slow source have expired.
func beginToExpire(t *testing.T, d *dev) *expiryDeployment {
	x := &expiryDeployment{t: t, dev: d, began: time.Now().Add(-time.Hour).UnixMilli()}
	x.produce("slow", 0)
	for second := int64(60); x.slow.Expired == 0; second += 60 {
		x.await("the slow source to be idle", func(uint64) bool { return x.slow.Idle })
		before := x.quick.Counted
		x.produce("quick", second)
		x.await("the quick source to move time alone", func(uint64) bool { return x.quick.Counted > before && x.quick.Idle })
		x.produce("slow", 1)
		x.counted()
	}
	return x
}

// check waits for what was produced. If that is anything, more has expired; and the side output has each expired record once.
func (x *expiryDeployment) check() {
	x.t.Helper()
	before := x.slow
	x.counted()
	if x.slow.Expired < before.Expired || (x.slow.Expired > before.Expired) != (x.slow.Counted+x.slow.Expired > before.Counted+before.Expired) {
		x.t.Fatalf("the slow source was %+v, and is %+v", before, x.slow)
	}
	tr, end := newTraffic(x.t, x.deployment, nil), time.Now().String()
	noError(x.t, tr.clients[east].ProduceSync(x.t.Context(), &kgo.Record{Topic: "late", Value: []byte(end)}).FirstErr())
	var aside []string
	tr.consume(east, settleWithin, "the side output", func(rec *kgo.Record) (bool, string) {
		if strings.HasPrefix(header(rec, "reason"), "expired") {
			aside = append(aside, header(rec, "offset"))
		}
		return string(rec.Value) == end, "its end has not come"
	}, "late")
	if slices.Sort(aside); len(aside) != int(x.slow.Expired) || len(slices.Compact(slices.Clone(aside))) != len(aside) {
		x.t.Errorf("%d records have expired, and these offsets are aside: %v", x.slow.Expired, aside)
	}
}

// Time continues without a source that is silent. What it brings then may find its windows gone: it is counted and written aside, and its source says so, as the job
// does, also after its node was killed.
func TestASourceSaysWhatExpired(t *testing.T) {
	t.Parallel()
	x := beginToExpire(t, startDev(t, t.TempDir(), "--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", writeJob(t, slowJob)))
	x.kill(east, 0)
	x.produce("slow", 1)
	x.restart(east, 0)
	x.check()
}
