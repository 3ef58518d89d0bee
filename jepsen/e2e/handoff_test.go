package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/jepsen/s3"
)

func rescaleTo(t *testing.T, endpoint []string, job string, shards int, flags ...string) {
	t.Helper()
	must(t, slices.Concat([]string{"job", "rescale", job, "--parallelism", fmt.Sprint(shards), "--timeout", "3m"}, endpoint, flags)...)
}

// lacksCursor reports whether a sink gets its last batch again after a flip, and all rows after a takeover.
func lacksCursor(sink string) bool { return sink == "webhook" || sink == "pulsar" }

// hadTakeover reports whether a region has taken a shard without a flip. On a busy machine, an owner that runs can miss its lease.
func (d *dev) hadTakeover() bool {
	d.t.Helper()
	files, err := filepath.Glob(filepath.Join(d.dir, "*", "*", "node.log"))
	noError(d.t, err)
	var logs strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		noError(d.t, err)
		logs.Write(text)
	}
	epochs := outlet.TakenOver(logs.String())
	d.t.Logf("epochs that began with a takeover: %v", epochs)
	return len(epochs) > 0
}

// flipsAroundRescales returns checkedSink.flipped for a shard that has some flips before its job's rescales, and one after them.
func flipsAroundRescales(s *checkedSink, before int) func(from, to uint64) bool {
	counter := func(epoch uint64) int { return int(epoch >> 16) } // from 1; the rest names the owner
	return func(from, to uint64) bool {
		if counter(to) <= 1+before {
			return from < to
		}
		last := !slices.ContainsFunc(s.read(), func(v sinkRow) bool { return v.Epoch > to })
		return last && counter(to) == counter(from)+1
	}
}

func TestEveryKindOfSinkGetsEachVersionOnceThroughRescalesAndATakeover(t *testing.T) {
	t.Parallel()
	binary(t)
	sinks, flags, items := startSinks(t), []string{"--nodes", "1", "--shards", "4", "--witness", "witness"}, "{kafka: {topic: rows, form: rows, from: every-region}}"
	for _, s := range sinks {
		flags, items = append(flags, "--target", s.target), items+", "+s.item
	}
	d := startDev(t, t.TempDir(), flags...)
	flow := newFlowIn(t, west, d.Regions[west].Kafka[0], 1)
	sinks["kafka"] = &checkedSink{read: flow.committed, ordered: true}
	idle := newTraffic(t, d.deployment, nil).clients[east]
	createTopic(t, idle, "events", 1)
	createTopic(t, idle, "rows", 1)
	file := strings.NewReplacer("SINKS", items, "max_future:", "idle_after: 1s\n    max_future:").Replace(killsJob)
	d.apply(east, writeJob(t, strings.Replace(file, "emit:", "parallelism: 1\nemit:", 1)))
	flips := []string{west, east, west} // the old shard has another owner than the new ones, and a higher epoch
	for _, to := range flips {
		d.until(east, "owner", "flip", "--to", to, "--shard", "1")
	}
	for _, shards := range []int{2, 4, 2} {
		flow.goesOn()
		rescaleTo(t, d.endpoint(east), "kills", shards)
	}
	d.flipAll(east)
	flow.goesOn()
	want := flow.end(file)
	unplanned := d.hadTakeover()
	for name, s := range sinks {
		if lacksCursor(name) {
			s.flipped, s.takenOver = flipsAroundRescales(s, len(flips)), unplanned
		}
		s.check(t, name, want)
	}

	d.killAll(east)
	d.ownerOf(1, east)
	d.ownerOf(2, east)
	d.restartAll(east)
	await(t, settleWithin, "the new owner's repairs", func() (bool, string) {
		log := lastLines(filepath.Join(d.dir, west, nodeName(west, 0), "node.log"), 1<<16)
		repaired := func(line string) bool { return strings.Contains(line, "new owner") && strings.Contains(line, "folder") }
		return slices.ContainsFunc(strings.Split(log, "\n"), repaired), log
	})
	for name, s := range sinks {
		s.takenOver = lacksCursor(name)
		s.check(t, name, want)
	}
}

// tickViews has a row for each tick, and a count of two stages for each of tickKeys keys.
const (
	tickKeys  = 8
	tickViews = `CREATE SOURCE ticks (n BIGINT, k BIGINT) WITH (format = 'json', idle_after = '1s');
CREATE MATERIALIZED VIEW seen WITH (parallelism = 1, side_outputs.invalid.topic = 'broken') AS SELECT n, k FROM ticks;
CREATE MATERIALIZED VIEW counts WITH (parallelism = 1) AS
  SELECT k, sum(n) AS n FROM (SELECT k, n % 3 AS third, count(*) AS n FROM ticks GROUP BY k, n % 3) AS parts GROUP BY k;
CREATE SINK FROM seen WITH (kafka.topic = 'seen');
CREATE SINK FROM counts WITH (kafka.topic = 'counts');
CREATE SINK FROM seen WITH (postgres.target = 'db', postgres.table = 'seen');
CREATE SINK FROM counts WITH (postgres.target = 'db', postgres.table = 'counts');`
)

var tickJobs = []string{"seen", "counts"}

// ticker produces the input of tickViews in one region, and checks their sinks.
type ticker struct {
	*salesDeployment
	traffic      *traffic
	file, secret string
	region       string // that gets the input
	stop         func()
	ticks        int
}

func newTicker(t *testing.T) *ticker {
	binary(t)
	k := &ticker{salesDeployment: &salesDeployment{t: t, db: postgres.Serve(t)}, file: filepath.Join(t.TempDir(), "ticks.sql"), secret: filepath.Join(t.TempDir(), "dsn")}
	noError(t, os.WriteFile(k.secret, []byte(k.db.DSN()), 0o600))
	noError(t, os.WriteFile(k.file, []byte(tickViews), 0o600))
	return k
}

// start produces until the next check. An invalid record goes with each tick.
func (k *ticker) start(region string) {
	k.region = region
	var producing sync.WaitGroup
	stopped := make(chan struct{})
	producing.Go(func() {
		for more := true; more; more = k.ticks%tickKeys != 0 || !clock.Closed(stopped) {
			r := &kgo.Record{Topic: "ticks", Key: []byte("in order"), Value: fmt.Appendf(nil, `{"n":%d,"k":%d}`, k.ticks, k.ticks%tickKeys)}
			broken := &kgo.Record{Topic: r.Topic, Key: r.Key, Value: fmt.Append(nil, "broken ", k.ticks)}
			if k.traffic.clients[region].ProduceSync(k.t.Context(), broken, r).FirstErr() != nil { // the test has ended
				return
			}
			k.ticks++
			pause(k.t.Context(), 50*time.Millisecond)
		}
	})
	k.stop = sync.OnceFunc(func() { close(stopped); producing.Wait() })
	k.t.Cleanup(k.stop)
}

// check demands each tick once, and the right counts. If rising is set, each record of a key must have a higher count than the last.
func (k *ticker) check(rising bool, regions ...string) {
	k.t.Helper()
	k.stop()
	k.awaitSQL("SELECT count(*), count(DISTINCT n) FROM seen", fmt.Sprint(k.ticks, "|", k.ticks))
	k.awaitSQL("SELECT count(*), sum(n) FROM counts", fmt.Sprint(tickKeys, "|", k.ticks))
	for _, region := range regions {
		seen, counts := map[int]bool{}, make([]int, tickKeys)
		k.traffic.consume(region, settleWithin, "the rows in "+region, func(r *kgo.Record) (bool, string) {
			var row struct{ N, K int }
			if r.Value != nil || rising {
				noError(k.t, json.Unmarshal(r.Value, &row))
			}
			switch {
			case r.Value == nil:
			case r.Topic == "seen" && seen[row.N], r.Topic == "counts" && rising && row.N <= counts[row.K]:
				k.t.Errorf("topic %s in %s repeats or goes back with %s", r.Topic, region, r.Value)
			case r.Topic == "seen":
				seen[row.N] = true
			default:
				counts[row.K] = row.N
			}
			return len(seen) == k.ticks && slices.Min(counts) == k.ticks/tickKeys, fmt.Sprint(len(seen), " of ", k.ticks, " ticks, and the counts ", counts)
		}, tickJobs...)
	}
	next := 0
	k.traffic.consume(k.region, settleWithin, "the side output", func(r *kgo.Record) (bool, string) {
		if want := fmt.Sprint("broken ", next); string(r.Value) != want {
			k.t.Fatalf("the side output has %q, want %q", r.Value, want)
		}
		next++
		return next == k.ticks, fmt.Sprint(next, " of ", k.ticks)
	}, "broken")
}

// block keeps the old writer of a table from writing its last rows.
func (k *ticker) block(table string) (release func()) {
	conn, err := pgx.Connect(k.t.Context(), k.db.DSN())
	noError(k.t, err)
	_, err = conn.Exec(k.t.Context(), "BEGIN; LOCK TABLE "+table+" IN SHARE MODE")
	noError(k.t, err)
	k.awaitSQL("SELECT bool_and(granted), count(*) > 0 FROM pg_locks", "f|t")
	return func() { conn.Close(k.t.Context()) }
}

func TestARegionDiesBetweenTheOldWritersOfASinkAndTheNewOnes(t *testing.T) {
	t.Parallel()
	k := newTicker(t)
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "4", "--partitions", "1", "--witness", "witness", "--target", "postgres:db=file:"+k.secret)
	k.traffic = newTraffic(t, d.deployment, nil, "ticks", "broken", "seen", "counts")
	d.apply(east, k.file)
	k.start(west)
	k.check(true, east, west)
	for _, day := range []struct {
		job, owner string
		shards     int
	}{{"seen", east, 2}, {"counts", east, 2}, {"counts", west, 4}} {
		t.Logf("%s is lost while %s is rescaled, and %s is the owner", east, day.job, day.owner)
		d.flipAll(day.owner)
		d.until(day.owner, "job", "repair", day.job)
		handoffs := func() int {
			return strings.Count(lastLines(filepath.Join(d.dir, west, nodeName(west, 0), "node.log"), 1<<16), "has written its last rows")
		}
		before := handoffs()
		k.start(west)
		release := k.block(day.job)
		rescaleTo(t, d.endpoint(west), day.job, day.shards, "--detach")
		await(t, settleWithin, "a topic's old writer to stop", func() (bool, string) { return handoffs() > before, "" })
		d.killAll(east)
		release()
		k.check(true, west)

		k.start(west)
		d.restartAll(east)
		rescaleTo(t, d.endpoint(west), day.job, day.shards)
		k.check(true, east, west)
	}
	for _, job := range tickJobs {
		d.until(west, "job", "repair", job, "--dry-run")
	}
}

func TestSinksAreRightAfterARestoreFromBeforeARescale(t *testing.T) {
	t.Parallel()
	k := newTicker(t)
	_, proxy := s3.Serve(t)
	kafka, client := broker(t, "")
	k.traffic = &traffic{t: t, clients: map[string]*kgo.Client{east: client}}
	for _, topic := range append([]string{"ticks", "broken"}, tickJobs...) {
		createTopic(t, client, topic, 1)
	}
	n := newCluster(t, 4).addSingle(east, kafka.ListenAddrs()...)
	n.More = fmt.Sprintf("checkpoints: {url: %q, interval: 1h}\ntargets: {postgres: [{name: db, dsn: %q}]}\n", proxy.Place("rescaled"), "file:"+k.secret)
	n.start()
	endpoint := []string{"--endpoint", n.GRPC}
	widen := func() {
		k.start(east)
		for _, job := range tickJobs {
			rescaleTo(t, endpoint, job, 2)
		}
	}
	must(t, append([]string{"job", "apply", k.file}, endpoint...)...)
	k.start(east)
	k.check(true, east)
	must(t, append([]string{"savepoint", "create", "narrow"}, endpoint...)...)
	widen()
	k.check(true, east)

	n.lose()
	n.Region.Member++
	n.More = strings.Replace(n.More, "}", ", restore: narrow}", 1)
	n.start()
	k.start(east)
	k.check(false, east)
	widen()
	k.check(false, east)
}

func TestAJobOnOtherShardsReadsTheUpsertsOfOneThatIsRescaled(t *testing.T) {
	t.Parallel()
	binary(t)
	d := ordersDev{t: t, dev: startDev(t, t.TempDir(), "--nodes", "1", "--shards", "4", "--partitions", "1"), began: time.Now().Add(-time.Hour)}
	d.traffic = newTraffic(t, d.deployment, nil, "orders", "counts", "sums")
	d.job("apply", ordersSource+"CREATE MATERIALIZED VIEW counts WITH (parallelism = 1) AS "+countByKey+"; CREATE SINK FROM counts WITH (kafka.topic = 'counts');")
	d.job("apply", `CREATE TABLE counts (k BIGINT PRIMARY KEY, n BIGINT) WITH (format = 'json', envelope = 'upsert');
CREATE MATERIALIZED VIEW sums WITH (parallelism = 1) AS SELECT k, sum(n) AS n FROM counts GROUP BY k;
CREATE SINK FROM sums WITH (kafka.topic = 'sums');`)
	for i, job := range []string{"", "counts", "sums"} {
		if job != "" {
			rescaleTo(t, d.endpoint(east), job, 2)
		}
		d.send(east, 5, 0)
		d.send(west, 5, 0)
		for _, region := range d.regions() {
			if sums := d.countsUpTo(region, "sums", 10*(i+1)); !slices.IsSorted(sums) {
				t.Errorf("the reader in %s has written %v", region, sums)
			}
		}
	}
	d.traffic.consume(east, settleWithin, "the first upsert", func(r *kgo.Record) (bool, string) {
		if header(r, "series") == "" {
			t.Error("the writer does not know that a job ranks its upserts")
		}
		return true, ""
	}, "counts")
}

func TestAConsumerGroupMovesRightAfterItsJobsAreRescaled(t *testing.T) {
	t.Parallel()
	binary(t)
	d := installGroups(t, "", func() groupKafka { return embeddedGroupKafka(t) })
	billing := newApplication("billing", withFranzGo)
	d.wave(east, west)
	d.read(east, billing)
	for _, shards := range []int{1, *groupShards} {
		for _, topic := range groupTopics {
			d.x.run(fmt.Sprintf("watershed job rescale %s --parallelism %d --timeout 3m", strings.TrimPrefix(topic, "out-"), shards))
		}
		d.wave(east, west)
	}
	d.outage(billing)
}
