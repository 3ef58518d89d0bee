package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

type folded struct {
	What string
	Hash int64
}

// mix is what the fold makes of its state and a number: each row depends on all of the key's events before it, and on their order.
func mix(hash, n int64) int64 { return (hash*31 + n) % 1_000_003 }

const quietAfter = 700 // ms

// mixes is a fold in a process that does not live long. It refuses multiples of 50, and forgets a key that has been quiet.
func mixes() processor.Function {
	called := 0
	return processor.Fold("mixes", 1, func(hash *int64, e processor.Event[number], out *processor.Out[folded]) error {
		if called++; called == 1500 || e.Record != nil && e.Record.N == deadly {
			os.Exit(9)
		}
		if e.Record == nil {
			out.Give(folded{"quiet", *hash})
			out.Forget()
			return nil
		}
		if *hash = mix(*hash, e.Record.N); e.Record.N%50 == 0 {
			return errors.New("a multiple of 50")
		}
		out.Give(folded{fmt.Sprint("late: ", e.Late), *hash})
		out.Timer("quiet", e.Time+quietAfter)
		return nil
	})
}

const mixesJob = `name: mixes
sources:
  - {topic: numbers, format: json, time: {field: ts, unit: ms}, out_of_orderness: 100ms, idle_after: 1h, where: "n > 0", key: [k], takes: {n: int}}
fold: {call: numbers.mixes, version: 1, every: 50ms, gives: {what: text, hash: int}}
side_outputs: {invalid: {topic: refused}}
emit: {sinks: [{kafka: {topic: mixed}}%s}
`

type foldEvent struct {
	region                      string
	key, offset, time, place, n int64
}

func (m foldEvent) line() string {
	return fmt.Sprintf("{\"ts\":%d,\"k\":%d,\"n\":%d}\n", m.time, m.key, m.n)
}

const (
	mixRounds = 6
	mixRound  = 300     // records of a region in one round
	mixEnd    = 999_900 // the watermark after the last round
	deadly    = 666_001 // a number that ends the processor of a fold or a pipe
)

// mixedLog draws the records of a region, some of them late. The last one only moves time on.
func mixedLog(region string, seed uint64) (all []foldEvent) {
	rng, watermark := rand.New(rand.NewPCG(seed, 0)), int64(0)
	for offset := range int64(mixRounds * mixRound) {
		m := foldEvent{region: region, offset: offset, key: rng.Int64N(40), time: 1000 + 20*offset - []int64{0, 0, 0, 60, 900}[rng.IntN(5)], n: 1 + rng.Int64N(1000)}
		m.place, watermark = max(m.time, watermark), max(watermark, m.time-100)
		all = append(all, m)
	}
	all[len(all)-1] = foldEvent{time: 1_000_000}
	return all
}

// mixedByHand returns the rows of the fold over logs, sorted, and how many events it refuses.
func mixedByHand(logs ...[]foldEvent) (rows []string, refused int) {
	all := slices.DeleteFunc(slices.Concat(logs...), func(m foldEvent) bool { return m.n == 0 })
	slices.SortFunc(all, func(a, b foldEvent) int {
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.place, b.place), cmp.Compare(a.time, b.time), cmp.Compare(a.region, b.region), cmp.Compare(a.offset, b.offset))
	})
	numbers := map[[2]int64]int{}
	give := func(key, at int64, what string, hash int64) {
		text := strings.Replace(time.UnixMilli(at).UTC().Format("2006-01-02T15:04:05.000Z"), ".000", "", 1)
		rows = append(rows, fmt.Sprintf(`{"time":%q,"key":{"k":%d},"number":%d,"what":%q,"hash":%d}`, text, key, numbers[[2]int64{key, at}], what, hash))
		numbers[[2]int64{key, at}]++
	}
	var hash, timer int64
	for i, m := range all {
		if m.n%50 == 0 {
			refused++
		} else {
			hash, timer = mix(hash, m.n), max(m.time+quietAfter, m.place)
			give(m.key, m.place, fmt.Sprint("late: ", m.place > m.time), hash)
		}
		if timer > 0 && (i+1 == len(all) || all[i+1].key != m.key || all[i+1].place >= timer) {
			give(m.key, timer, "quiet", hash)
			hash, timer = 0, 0
		}
	}
	slices.Sort(rows)
	return rows, refused
}

// foldDeployment is a deployment that folds, and the logs that it is given round by round.
type foldDeployment struct {
	*deployment
	dev  *dev // nil where the nodes are started without it
	tr   *traffic
	logs map[string][]foldEvent
}

func startMixing(t *testing.T, emit string, regions []string, flags ...string) *foldDeployment {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	m := &foldDeployment{logs: map[string][]foldEvent{}}
	m.dev = startDev(t, filepath.Join(t.TempDir(), "deployment"), append(flags, "--regions", strings.Join(regions, ","), "--shards", "2", "--partitions", "1",
		"--job", writeJob(t, fmt.Sprintf(mixesJob, emit)), "--processor", self)...)
	m.deployment = m.dev.deployment
	m.tr = newTraffic(t, m.deployment, nil)
	for i, region := range regions {
		m.logs[region] = mixedLog(region, uint64(i))
	}
	return m
}

func (m *foldDeployment) round(i int, regions ...string) {
	m.t.Helper()
	for _, region := range regions {
		var records []*kgo.Record
		for _, x := range m.logs[region][i*mixRound : (i+1)*mixRound] {
			records = append(records, &kgo.Record{Topic: "numbers", Value: []byte(x.line())})
		}
		if err := m.tr.clients[region].ProduceSync(m.t.Context(), records...).FirstErr(); err != nil {
			m.t.Fatal(err)
		}
	}
}

// shown waits until a region's `job show` has a time before which all is folded, and no rows that are not sent.
func (m *foldDeployment) shown(region string, ms int64) (said string) {
	m.t.Helper()
	await(m.t, settleWithin, fmt.Sprint(region, " to fold and send up to ", ms), func() (bool, string) {
		r := watershed(m.t, nil, append([]string{"job", "show", "mixes", "--output", "jsonl"}, m.endpoint(region)...)...)
		said = string(r.stdout)
		_, rest, _ := strings.Cut(said, `"folded_to":"`)
		text, _, _ := strings.Cut(rest, `"`)
		to, err := time.Parse(time.RFC3339, text)
		return err == nil && to.UnixMilli() >= ms && strings.Contains(said, `"unsent":0,`), said + string(r.stderr)
	})
	return said
}

// folded waits until a region's `job show` has so many events as folded, and no rows that are not sent.
func (m *foldDeployment) folded(region string, events int) {
	m.t.Helper()
	whole := regexp.MustCompile(fmt.Sprintf(`"events":%d,"rows":\d+,"unsent":0,`, events))
	await(m.t, settleWithin, fmt.Sprint(region, " to fold ", events, " events"), func() (bool, string) {
		r := watershed(m.t, nil, append([]string{"job", "show", "mixes", "--output", "jsonl"}, m.endpoint(region)...)...)
		return whole.Match(r.stdout), string(r.stdout) + string(r.stderr)
	})
}

// holds waits until a region has taken so many records.
func (m *foldDeployment) holds(region string, records int) {
	m.t.Helper()
	await(m.t, settleWithin, fmt.Sprint(region, " to hold ", records, " records"), func() (bool, string) {
		got, said := countsAt(m.t, "job", "mixes", m.endpoint(region)...)
		return got.Counted+got.Filtered == records, said
	})
}

// until runs a command that may be repeated until it succeeds: an election may be under way.
func (d *deployment) until(region string, args ...string) {
	d.t.Helper()
	await(d.t, settleWithin, strings.Join(args, " "), func() (bool, string) {
		r := watershed(d.t, nil, slices.Concat(args, d.endpoint(region))...)
		return r.status == 0, string(r.stderr)
	})
}

// sent returns the rows in the topics of regions, sorted, each with the epochs that it came under.
func (m *foldDeployment) sent(regions ...string) (rows []string, epochs map[string][]string) {
	m.t.Helper()
	epochs = map[string][]string{}
	for _, region := range regions {
		if err := m.tr.clients[region].ProduceSync(m.t.Context(), &kgo.Record{Topic: "mixed", Value: []byte("end")}).FirstErr(); err != nil {
			m.t.Fatal(err)
		}
		m.tr.consume(region, settleWithin, "the rows of "+region, func(rec *kgo.Record) (bool, string) {
			row := string(rec.Value)
			if row != "end" {
				rows, epochs[row] = append(rows, row), append(epochs[row], header(rec, "epoch"))
			}
			return row == "end", "its end has not come"
		}, "mixed")
	}
	slices.Sort(rows)
	return rows, epochs
}

// oncePerEpoch waits until two regions have folded all, and compares their topics with the rows by hand.
func (m *foldDeployment) oncePerEpoch() {
	m.t.Helper()
	m.shown(east, mixEnd)
	m.shown(west, mixEnd)
	got, epochs := m.sent(east, west)
	for row, under := range epochs {
		if slices.Sort(under); len(slices.Compact(slices.Clone(under))) < len(under) {
			m.t.Errorf("%s was sent under the epochs %v", row, under)
		}
	}
	want, _ := mixedByHand(m.logs[east], m.logs[west])
	m.t.Logf("%d rows, of which %d came again after a takeover", len(want), len(got)-len(want))
	sameLines(m.t, "both topics", slices.Compact(got), want)
}

// refusedOnce reads the side output until it has named each refused event of a region, and none twice.
func (m *foldDeployment) refusedOnce(region string) {
	m.t.Helper()
	left := map[string]bool{}
	for _, x := range m.logs[region] {
		if x.n > 0 && x.n%50 == 0 {
			left[fmt.Sprintf(`"%s/numbers/0","offset":%d,"timer":null,"reason":"a multiple of 50"}`, region, x.offset)] = true
		}
	}
	m.tr.consume(region, settleWithin, "the refused events", func(rec *kgo.Record) (bool, string) {
		_, told, _ := strings.Cut(string(rec.Value), `"source":`)
		if !left[told] {
			m.t.Errorf("the side output has %s", rec.Value)
		}
		delete(left, told)
		return len(left) == 0, fmt.Sprintf("%d are missing", len(left))
	}, "refused")
}

func sameLines(t testing.TB, what string, got, want []string) {
	t.Helper()
	for i := range max(len(got), len(want)) {
		if i >= min(len(got), len(want)) || got[i] != want[i] {
			t.Fatalf("%s: %d rows, want %d; they part at\n%s\nwant\n%s", what, len(got), len(want), got[min(i, len(got)):min(i+3, len(got))], want[min(i, len(want)):min(i+3, len(want))])
		}
	}
}

// TestFoldsCountOnce: `run`, one region and two regions give the rows of the function applied by hand, while processors and nodes are killed and
// the owner changes.
func TestFoldsCountOnce(t *testing.T) {
	t.Parallel()
	binary(t)
	t.Run("run", func(t *testing.T) {
		self, _ := os.Executable()
		args := []string{"run", "--job", writeJob(t, fmt.Sprintf(mixesJob, "]")), "--processor", self, "--once", "--allow-skipped"}
		logs := [][]foldEvent{mixedLog(east, 0), mixedLog(west, 1)}
		for _, log := range logs {
			file, lines := filepath.Join(t.TempDir(), "numbers"), ""
			for _, x := range log {
				lines += x.line()
			}
			if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
				t.Fatal(err)
			}
			args = append(args, "--input", log[0].region+"/numbers="+file)
		}
		r := watershed(t, nil, args...)
		want, refused := mixedByHand(logs...)
		if said := string(r.stderr); r.status != 0 || !strings.Contains(said, fmt.Sprintf("%d of 3600 events are invalid", refused)) || !strings.Contains(said, "a multiple of 50") {
			t.Fatalf("status %d: %s", r.status, said)
		}
		sameLines(t, "run", slices.Sorted(slices.Values(strings.Split(strings.TrimSpace(string(r.stdout)), "\n"))), want)
	})
	t.Run("one region", func(t *testing.T) {
		t.Parallel()
		foldsInOneRegion(t)
	})
	t.Run("two regions", func(t *testing.T) {
		t.Parallel()
		m := startMixing(t, "]", []string{east, west}, "--nodes", "1", "--witness", "witness")
		m.round(0, east, west)
		m.shown(east, 5000)
		m.round(1, east, west)
		m.until(east, "owner", "flip", "--to", west, "--all")
		m.round(2, east, west)
		m.shown(west, 15_000)
		m.round(3, east, west)
		m.dev.killAll(west)
		await(t, settleWithin, east+" to take over", func() (bool, string) {
			said := string(watershed(t, nil, append([]string{"owner", "show", "--output", "jsonl"}, m.endpoint(east)...)...).stdout)
			return serves(east)(said), said
		})
		m.round(4, east, west)
		m.dev.restartAll(west)
		m.round(5, east, west)
		m.oncePerEpoch()
	})
	t.Run("without a lost owner", func(t *testing.T) {
		t.Parallel()
		m := startMixing(t, "], unreachable: {partial: 1s}", []string{east, west}, "--nodes", "1", "--witness", "witness")
		m.round(0, east, west)
		m.shown(west, 5000)
		m.round(1, east, west)
		// An owner waits only so long for others to hold what it folds, and its successor would wait for what it lacks.
		m.holds(west, 4*mixRound)
		m.dev.killAll(east)
		m.round(2, east, west)
		m.round(3, east, west)
		m.shown(west, 20_000)
		m.dev.restartAll(east)
		m.round(4, east, west)
		m.shown(east, 29_000)
		m.round(5, west)
		m.round(5, east)
		m.folded(west, 3598)
		_, refused := mixedByHand(m.logs[east], m.logs[west])
		m.shown(west, mixEnd)
		got, _ := m.sent(east, west)
		all := strings.Join(slices.Compact(got), "")
		if events, late := strings.Count(all, `"late: `), strings.Count(all, `"late: true`); events != 3598-refused || late < 3598/5+mixRound/2 {
			t.Errorf("%d events have a row, of which %d are late; want %d, and the lost region's to be late", events, late, 3598-refused)
		}
	})
}

func foldsInOneRegion(t *testing.T, flags ...string) {
	var posted sync.Map
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			row, _, _ := strings.Cut(string(body), `,"epoch":`)
			posted.Store(row+"}", true)
		}
	}))
	t.Cleanup(hook.Close)
	m := startMixing(t, ", {webhook: {target: hook}}]", []string{east}, append(flags, "--nodes", "3", "--target", "webhook:hook="+hook.URL)...)
	for i := range mixRounds {
		if m.round(i, east); i%3 == 1 {
			m.shown(east, int64(i)*mixRound*20)
			node := (&loadedDeployment{deployment: m.deployment, t: t}).leader(east, uint32(i%2))
			m.dev.kill(east, node)
			m.dev.restart(east, node)
		}
	}
	want, refused := mixedByHand(m.logs[east])
	if said := m.shown(east, mixEnd); !strings.Contains(said, fmt.Sprintf(`"keys":0,"events":1799,"rows":%d,"unsent":0,"refused":%d,`, len(want), refused)) {
		t.Errorf("job show says %s", said)
	}
	got, _ := m.sent(east)
	sameLines(t, "the topic", got, want)
	got = nil
	for row := range posted.Range {
		got = append(got, row.(string))
	}
	slices.Sort(got)
	sameLines(t, "the webhook", got, want)
	m.refusedOnce(east)
	watershed(t, nil, append([]string{"query", "mixes"}, m.endpoint(east)...)...).refused(t, 1, "has a fold (stateful UDF), whose rows go only to its sinks")
	other := strings.NewReplacer("name: mixes", "name: other", "version: 1", "version: 2").Replace(fmt.Sprintf(mixesJob, "]"))
	watershed(t, nil, append([]string{"job", "apply", writeJob(t, other)}, m.endpoint(east)...)...).refused(t, 1, "can't call numbers.mixes", "the job asks for 2")
}
