package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/proto/client"
)

var (
	copyKeys   = flag.Int("copy.keys", 20_000, "how many keys a changed job copies")
	copyShards = flag.Int("copy.shards", 4, "of its region")
	copyMemory = flag.Int("copy.memory", 512, "its node's memory in MiB")
)

const accountTotals = `
CREATE SOURCE usage (account BIGINT, units BIGINT, credits BIGINT) WITH (format = 'json');
CREATE MATERIALIZED VIEW totals AS SELECT account, sum(units) AS units %s FROM usage GROUP BY account;`

// Only a run with -copy.keys 1000000 checks that the job serves new records while the copy shows its progress. A small copy ends too soon.
func TestALargeCopyStaysWithinMemoryWhileTheJobServes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	live := startDev(t, filepath.Join(dir, "data"), "--regions", east, "--nodes", "1", "--shards", fmt.Sprint(*copyShards), "--memory", fmt.Sprint(*copyMemory, "MiB"))
	broker, err := kgo.NewClient(kgo.SeedBrokers(live.Regions[east].Kafka...))
	noError(t, err)
	defer broker.Close()
	createTopic(t, broker, "usage", 1)
	file := func(added string) string {
		name := filepath.Join(dir, "totals.sql")
		noError(t, os.WriteFile(name, fmt.Appendf(nil, accountTotals, added), 0o600))
		return name
	}
	says := func(text string, args ...string) (output []byte) {
		t.Helper()
		await(t, 5*time.Minute, fmt.Sprint(args, " to say ", text), func() (bool, string) {
			r := watershed(t, nil, slices.Concat(args, live.endpoint(east))...)
			output = r.stdout
			return r.status == 0 && strings.Contains(string(output), text), string(output) + string(r.stderr)
		})
		return output
	}
	written := 0
	write := func(accounts int) {
		for account := range accounts {
			broker.Produce(t.Context(), &kgo.Record{Topic: "usage", Value: fmt.Appendf(nil, `{"account":%d,"units":1,"credits":1}`, account)}, nil)
		}
		noError(t, broker.Flush(t.Context()))
		written += accounts
	}

	live.apply(east, file(""))
	write(*copyKeys)
	says(fmt.Sprintf(`"n":%d}`, written), "sql", "SELECT count(*) AS n FROM totals")
	trimmed := kadm.Offsets{}
	trimmed.AddOffset("usage", 0, int64(written), -1)
	_, err = kadm.NewClient(broker).DeleteRecords(t.Context(), trimmed)
	noError(t, err)
	_, before := residentMiB(t, live.Regions[east].PIDs[0])

	node, err := client.New(live.Regions[east].GRPC)
	noError(t, err)
	defer node.Close()
	began := time.Now()
	says(`"continue"`, "job", "replay", "totals", "--job", file(", sum(credits) AS credits"), "--keep-state")
	servedMeanwhile := false
	for round, caughtUp := 2, false; !caughtUp; round++ {
		write(100)
		asked := time.Now()
		says(fmt.Sprintf(`"units":%d}`, round), "sql", "SELECT units FROM totals WHERE account = 99")
		served := time.Since(asked)
		shown, err := node.ShowJobBriefly(t.Context(), "totals-v2")
		noError(t, err)
		t.Logf("after %v: served in %v; %s", time.Since(began), served, jobview.Describe(shown.GetJob().GetProgress()))
		caughtUp = shown.GetJob().GetProgress().GetCaughtUp()
		servedMeanwhile = servedMeanwhile || (round > 2 && shown.GetJob().GetProgress().GetCopy() != nil) // the first round may precede the copy
	}
	if *copyKeys >= 1_000_000 && !servedMeanwhile {
		t.Error("the job has served no new record while the copy showed its progress")
	}
	says("totals-v2", "job", "switch", "totals", "--to", "totals-v2")
	write(100)

	var shown jobview.Job
	noError(t, json.Unmarshal(says("additions", "job", "show", "totals"), &shown))
	credits := int64(written) - shown.Additions[0].Cutover[east+"/usage/0"]
	says(fmt.Sprintf(`"n":%d,"units":%d,"credits":%d}`, *copyKeys, written, credits),
		"sql", "SELECT count(*) AS n, sum(units)::bigint AS units, sum(credits)::bigint AS credits FROM totals")
	_, most := residentMiB(t, live.Regions[east].PIDs[0])
	t.Logf("the node had at most %d MiB resident before the change, and %d in all", before, most)
	if most > *copyMemory {
		t.Errorf("that is more than its memory of %d MiB", *copyMemory)
	}
}

// Run it with -copy.keys 1000000 for the figures of a large job.
func TestALargeJobWidensWithinMemoryWhileItServes(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "totals.sql")
	view := strings.Replace(fmt.Sprintf(accountTotals, ""), " AS ", " WITH (parallelism = 1) AS ", 1)
	noError(t, os.WriteFile(file, []byte(view+"CREATE SINK FROM totals WITH (kafka.topic = 'totals');"), 0o600))
	live := startDev(t, t.TempDir(), "--regions", east, "--nodes", "1", "--shards", fmt.Sprint(*copyShards), "--memory", fmt.Sprint(*copyMemory, "MiB"),
		"--partitions", "1", "--job", file)
	broker, written := newTraffic(t, live.deployment, nil).clients[east], 0
	write := func(accounts int) {
		for account := range accounts {
			broker.Produce(t.Context(), &kgo.Record{Topic: "usage", Value: fmt.Appendf(nil, `{"account":%d,"units":1}`, account)}, nil)
		}
		noError(t, broker.Flush(t.Context()))
		written += accounts
	}
	sumsUpTo := func(units int, where string) {
		await(t, 5*time.Minute, fmt.Sprint(units, " units"), func() (bool, string) {
			out := string(must(t, append([]string{"sql", "SELECT sum(units)::bigint AS n FROM totals " + where}, live.endpoint(east)...)...))
			return strings.Contains(out, fmt.Sprintf(`"n":%d}`, units)), out
		})
	}
	write(*copyKeys)
	sumsUpTo(written, "")
	_, err := kadm.NewClient(broker).DeleteRecords(t.Context(), kadm.Offsets{"usage": {0: {Topic: "usage", At: int64(written)}}})
	noError(t, err)
	node, err := client.New(live.Regions[east].GRPC)
	noError(t, err)
	defer node.Close()

	pulse := startPulse(t, broker)
	began, longest := time.Now(), time.Duration(0)
	live.until(east, "job", "rescale", "totals", "--parallelism", fmt.Sprint(*copyShards), "--detach")
	round := 1
	await(t, 5*time.Minute, "the rescale to end", func() (bool, string) {
		write(100)
		round++
		asked := time.Now()
		sumsUpTo(round, "WHERE account = 99")
		longest = max(longest, time.Since(asked))
		shown, err := node.ShowJobBriefly(t.Context(), "totals")
		r := shown.GetJob().GetLineage().GetRescale()
		return r.GetPhase() == "done", fmt.Sprint(r, err)
	})
	t.Logf("it took %v, and a new record at most %v to reach a query", time.Since(began), longest)
	t.Logf("the sink's consumer saw a pause of at most %v", pulse.longestPause())
	sumsUpTo(written, "WHERE account >= 0")
	_, most := residentMiB(t, live.Regions[east].PIDs[0])
	t.Logf("the node had at most %d MiB resident", most)
	if most > *copyMemory {
		t.Errorf("that is more than its memory of %d MiB", *copyMemory)
	}
}

// sinkPulse adds to some accounts with negative numbers all the time, and times their rows in the topic totals.
type sinkPulse struct {
	t *testing.T

	mu      sync.Mutex
	seen    [pulseAccounts]time.Time
	longest time.Duration // between two rows of one account
}

// pulseAccounts is enough for each shard to have one.
const pulseAccounts, pulseEvery = 32, 50 * time.Millisecond

// startPulse returns once the sink has worked off its backlog. The pulse ends with the test.
func startPulse(t *testing.T, broker *kgo.Client) *sinkPulse {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(broker.OptValue(kgo.SeedBrokers).([]string)...), kgo.ConsumeTopics("totals"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(pulseEvery))
	noError(t, err)
	t.Cleanup(consumer.Close)
	p, ctx := &sinkPulse{t: t}, t.Context()
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait)
	tasks.Go(func() {
		for clock.Sleep(ctx, pulseEvery) {
			for i := range pulseAccounts {
				consumer.Produce(ctx, &kgo.Record{Topic: "usage", Value: fmt.Appendf(nil, `{"account":%d,"units":1}`, -1-i)}, nil)
			}
		}
	})
	tasks.Go(func() {
		for ctx.Err() == nil {
			consumer.PollFetches(ctx).EachRecord(p.note)
		}
	})
	for range 3 { // the first rows may be part of the backlog
		p.longestPause()
	}
	return p
}

func (p *sinkPulse) note(r *kgo.Record) {
	var row struct{ Account int }
	if json.Unmarshal(r.Value, &row) != nil || row.Account >= 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	seen := &p.seen[-1-row.Account]
	p.longest, *seen = max(p.longest, time.Since(*seen)), time.Now()
}

// longestPause waits for another row of each account, and returns the longest pause since the last call.
func (p *sinkPulse) longestPause() (longest time.Duration) {
	asked := time.Now()
	await(p.t, 5*time.Minute, "the sink to get rows", func() (bool, string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		longest, p.longest = max(longest, p.longest), 0
		return !slices.ContainsFunc(p.seen[:], asked.After), ""
	})
	return longest
}

func TestACopyOutlivesALeaderThatIsKilledInItsMiddle(t *testing.T) {
	t.Parallel()
	const (
		accounts, noteBytes = 8000, 4000
		script              = `CREATE SOURCE usage (account BIGINT, units BIGINT, note TEXT) WITH (format = 'json');
CREATE MATERIALIZED VIEW totals AS SELECT account, sum(units) AS units, max(note) AS note %s FROM usage GROUP BY account;`
	)
	c := &changingScript{}
	c.dev = startDev(t, t.TempDir(), "--regions", east, "--nodes", "3", "--shards", "1", "--partitions", "1", "--job", c.file(t, fmt.Sprintf(script, "")))
	broker, err := kgo.NewClient(kgo.SeedBrokers(c.Regions[east].Kafka...))
	noError(t, err)
	defer broker.Close()
	write := func(note string) {
		for account := range accounts {
			broker.Produce(t.Context(), &kgo.Record{Topic: "usage", Value: fmt.Appendf(nil, `{"account":%d,"units":3,"note":%q}`, account, note)}, nil)
		}
		noError(t, broker.Flush(t.Context()))
	}
	allHave := func(condition string) {
		t.Helper()
		await(t, 3*time.Minute, "all rows to have "+condition, func() (bool, string) {
			r := watershed(t, nil, append([]string{"sql", "SELECT count(*) AS n FROM totals WHERE " + condition}, c.endpoint(east)...)...)
			return strings.Contains(string(r.stdout), fmt.Sprintf(`"n":%d}`, accounts)), string(r.stdout) + string(r.stderr)
		})
	}
	write(strings.Repeat("x", noteBytes))
	allHave("units = 3")
	_, err = kadm.NewClient(broker).DeleteRecords(t.Context(), kadm.Offsets{"usage": {0: {Topic: "usage", At: accounts}}})
	noError(t, err)
	changed := c.file(t, fmt.Sprintf(script, ", count(*) AS records"))
	await(t, 5*time.Minute, "a kill in the first half of a copy", func() (bool, string) { return c.killLeaderInACopy(t, changed, accounts*noteBytes/2) })
	write("")
	c.until(east, "job", "apply", changed, "--replace")
	allHave(fmt.Sprint("units = 6 AND records = 2 AND length(note) = ", noteBytes))
}

// killLeaderInACopy changes the job totals, and kills the leader of its shard once that has copied some bytes, but at most limit. If it
// misses that moment, it takes the change back.
func (d *dev) killLeaderInACopy(t *testing.T, file string, limit uint64) (killed bool, progress string) {
	leader := (&loadedDeployment{deployment: d.deployment, t: t}).leader(east, 0)
	node, err := client.New(d.Regions[east].GRPC)
	noError(t, err)
	defer node.Close()
	var begun struct{ Replay string }
	noError(t, json.Unmarshal(must(t, append([]string{"job", "replay", "totals", "--job", file}, d.endpoint(east)...)...), &begun))
	d.until(east, "job", "pause", begun.Replay) // it still copies, and tells its progress without first measuring a rate
	var copied uint64
	await(t, settleWithin, "the copy to begin", func() (bool, string) {
		shown, err := node.ShowJobBriefly(t.Context(), begun.Replay)
		p := shown.GetJob().GetProgress()
		copied, progress = p.GetCopy().GetBytes(), jobview.Describe(p)
		return copied > 0 || p.GetCaughtUp(), fmt.Sprint(progress, err)
	})
	if copied == 0 || copied > limit {
		d.until(east, "job", "delete", begun.Replay)
		return false, progress
	}
	d.kill(east, leader)
	t.Logf("the leader was killed at: %s", progress)
	d.until(east, "job", "resume", begun.Replay)
	return true, progress
}
