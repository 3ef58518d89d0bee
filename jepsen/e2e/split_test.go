package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const numbersSource = `topic: numbers, format: json, time: {field: ts, unit: ms}, out_of_orderness: 100ms, idle_after: 1h, where: "n > 0"`

// splitJobs keep cells, records, a later stage and a graph. One runs on a single shard.
var splitJobs = map[string]string{
	"sums": `{name: sums, sources: [{` + numbersSource + `, key: [k], aggregates: {total: sum(n)}}], window: {tumbling: 5s}, retention: 24h,
  emit: {from: owner, sinks: [{kafka: {topic: rows}}]}}`,
	"large": `{name: large, sources: [{` + strings.Replace(numbersSource, "n > 0", "n > 980", 1) + `}], select: {k: int(k), n: int(n)}, retention: 24h}`,
	"most": `{name: most, stages: {totals: {sources: [{` + numbersSource + `, key: [k], aggregates: {total: sum(int(n))}}], window: {tumbling: 5s}}},
  sources: [{stage: totals, key: [], aggregates: {most: max(total), keys: count()}}], retention: 24h}`,
	"narrow": `{name: narrow, stages: {totals: {sources: [{` + numbersSource + `, key: [k], aggregates: {total: sum(int(n))}}], window: {tumbling: 5s}}},
  sources: [{stage: totals, key: {odd: total % 2}, aggregates: {most: max(total), keys: count()}}], retention: 24h, parallelism: 1}`,
	"above": `{name: above, stages: {means: {sources: [{` + numbersSource + `, key: [k], aggregates: {mean: avg(n)}}], window: {tumbling: 5s}},
    pairs: {sources: [{as: r, ` + numbersSource + `, key: [k]}, {as: m, stage: means, key: [k]}], join: {on: r.n > m.mean}, window: {tumbling: 5s}, select: {}}},
  sources: [{stage: pairs, aggregates: {above: count()}}, {stage: means, aggregates: {keys: count()}}], retention: 24h}`,
}

// sameAsRun waits until regions have the rows that `run` gives for the first rounds of the logs, up to a time. It returns those of each job.
func (m *foldDeployment) sameAsRun(rounds int, to string) map[string][]string {
	m.t.Helper()
	var inputs []string
	for region, log := range m.logs {
		file, lines := filepath.Join(m.t.TempDir(), "numbers"), ""
		for _, x := range log[:rounds*mixRound] {
			lines += x.line()
		}
		if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
			m.t.Fatal(err)
		}
		inputs = append(inputs, "--input", region+"/numbers="+file)
	}
	all := map[string][]string{}
	for name, file := range splitJobs {
		all[name] = valuesUpTo(string(must(m.t, append([]string{"run", "--allow-skipped", "--job", writeJob(m.t, file)}, inputs...)...)), to)
		if len(all[name]) < 3 {
			m.t.Fatalf("%s gives the rows %q", name, all[name])
		}
		for region := range m.logs {
			await(m.t, settleWithin, name+" in "+region+" to have the rows of run", func() (bool, string) {
				r := watershed(m.t, nil, append([]string{"query", name, "--output", "jsonl"}, m.endpoint(region)...)...)
				got := valuesUpTo(string(r.stdout), to)
				return slices.Equal(got, all[name]), fmt.Sprintf("%s%q\nwant %q", r.stderr, got, all[name])
			})
		}
	}
	return all
}

var rowRank = regexp.MustCompile(`,"revision":.*`)

// valuesUpTo returns the rows of windows that end by a time of 1 January 1970, sorted and without their ranks.
func valuesUpTo(jsonl, to string) (rows []string) {
	for line := range strings.Lines(jsonl) {
		if _, end, _ := strings.Cut(line, `"window_end":"1970-01-01T`); end < to {
			rows = append(rows, rowRank.ReplaceAllString(strings.TrimSpace(line), "}"))
		}
	}
	slices.Sort(rows)
	return rows
}

// Two regions go from two shards to six, as docs/operations/more-shards.md says. The fold's topic is missing until then, so its rows wait.
func TestASplitDeploymentHasTheSameRowsAndTablesAndGoesOn(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 2)
	settings := func(prefix, more string) string {
		return fmt.Sprintf("checkpoints: {url: %q, interval: 1h%s}\n", proxy.Place(prefix), more)
	}
	c.More = fmt.Sprintf("processors: [{command: [%q]}]\n", self)
	m := &foldDeployment{deployment: &deployment{t: t, endpoints: endpoints{Regions: map[string]regionEndpoints{}}}, logs: map[string][]foldEvent{}}
	var regions []*testRegion
	for i, name := range []string{east, west} {
		kafka, _ := broker(t, "")
		r := c.addRegion(name, 2-i, kafka.ListenAddrs()...) // two nodes, each of which splits by itself
		r.More, m.logs[name], regions = settings("two", ""), mixedLog(name, uint64(i)), append(regions, r)
		r.talkTo(r.nodes...)
		m.Regions[name] = r.Regions[name]
	}
	m.tr = newTraffic(t, m.deployment, nil, "numbers", "rows", "refused")
	for _, r := range regions {
		r.run()
	}
	for _, r := range regions {
		r.start()
	}
	m.until(east, "job", "apply", writeJob(t, fmt.Sprintf(mixesJob, "]"))) // the processor may still be starting
	for _, file := range splitJobs {
		m.apply(east, writeJob(t, file))
	}
	m.mustTable(east, "apply", writeTable(t, "visits", "type: counter\n"))
	m.mustTable(east, "apply", writeTable(t, "seats", "type: owned\ndurability: quorum\n"))
	writer, err := client.New(m.Regions[east].GRPC)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	const keys = 24
	write := func(round int) {
		t.Helper()
		for k := range keys {
			if err := writer.Table("visits").Increment(t.Context(), fmt.Sprint("k", k), int64(k+1)); err != nil {
				t.Fatal(err)
			}
			if _, err := writer.Table("seats").Put(t.Context(), fmt.Sprint("k", k, "-", round), []byte("taken")); err != nil {
				t.Fatal(err)
			}
		}
	}
	tables := func(region string) string {
		return m.mustTable(region, "scan", "visits", "--output", "jsonl") + m.mustTable(region, "scan", "seats", "--output", "jsonl")
	}
	write(0)
	once := m.write(west, &watershedv1.WriteRequest{Table: "visits", Key: textKey("once"), Operation: &watershedv1.WriteRequest_Increment{Increment: 1}})
	m.awaitValue(east, "visits", "once", "1")
	for round := range 3 {
		m.round(round, east, west)
	}
	early := m.sameAsRun(3, "00:00:16")["sums"]
	m.rowsIn(east, early)
	m.shownTo(east, 15_000)
	before := tables(east)

	words := map[string]string{"OLD": fmt.Sprintf("%q", proxy.Place("two"))}
	page := readProcedure(t, "operations/more-shards.md", "Split them", words)
	for _, r := range regions {
		words["E"] = r.nodes[0].GRPC
		page.must("watershed conflicts list")
		page.must("watershed savepoint create")
	}
	c.Shards = 6
	for i, r := range regions {
		for _, n := range r.nodes {
			n.Kill()
		}
		r.Member, r.More = i+3, settings("six", "")
	}
	regions[0].More = settings("six", ", alone: true")
	for _, r := range regions {
		for _, n := range r.nodes {
			words["FILE"] = n.config()
			page.must("watershed checkpoint restore")
		}
		r.start()
		await(t, settleWithin, r.Name+" to have the same tables", func() (bool, string) {
			got := m.table(r.Name, "scan", "visits", "--output", "jsonl").stdout
			got = append(got, m.table(r.Name, "scan", "seats", "--output", "jsonl").stdout...)
			return string(got) == before, fmt.Sprintf("%s\nwant\n%s", got, before)
		})
	}
	m.sameAsRun(3, "00:00:16")

	if !m.retry(east, once).GetAgain() {
		t.Error("a retry of a write before the split counts again")
	}
	write(1)
	for k := range keys {
		m.awaitValue(west, "visits", fmt.Sprint("k", k), fmt.Sprint(2*(k+1)))
	}
	if seats := strings.Count(m.mustTable(west, "scan", "seats", "--output", "jsonl"), "\n"); seats != 2*keys {
		t.Errorf("%d seats are taken, want %d", seats, 2*keys)
	}
	for region := range m.logs {
		createTopic(t, m.tr.clients[region], "mixed", 1)
	}
	for round := 3; round < mixRounds; round++ {
		m.round(round, east, west)
	}
	m.rowsIn(east, m.sameAsRun(mixRounds, "00:01:00")["sums"])
	m.oncePerEpoch()
	m.folded(east, 2*(mixRounds*mixRound-1))
	m.until(east, "audit", "sums", "--recount")
	m.until(east, "audit", "above", "--recount")
	m.until(east, "audit", "narrow", "--recount")
	m.until(east, "checkpoint", "now")

	// A later restore with the split's settings would bring back the old state.
	for _, n := range regions[0].nodes {
		n.Kill()
	}
	regions[0].Member, regions[0].More = 5, settings("six", "")
	again := watershed(t, nil, "checkpoint", "restore", "latest", "--split", "3", "--from", proxy.Place("two"), "--replace", "--config", regions[0].nodes[0].config())
	if !strings.Contains(string(again.stderr), "has already written checkpoints under this one, with `member: 3`") {
		t.Errorf("a second split into the prefix: %s", again.stderr)
	}
}

// shownTo waits until a fold has taken the events before a time.
func (m *foldDeployment) shownTo(region string, ms int64) {
	m.t.Helper()
	await(m.t, settleWithin, fmt.Sprint(region, " to fold up to ", ms), func() (bool, string) {
		r := watershed(m.t, nil, append([]string{"job", "show", "mixes", "--output", "jsonl"}, m.endpoint(region)...)...)
		_, to, _ := strings.Cut(string(r.stdout), `"folded_to":"`)
		return to >= time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05"), string(r.stdout) + string(r.stderr)
	})
}

// rowsIn waits until the topic rows has all of some rows. No version may come twice in an epoch.
func (m *foldDeployment) rowsIn(region string, want []string) {
	m.t.Helper()
	seen, missing := map[string]bool{}, map[string]bool{}
	for _, row := range want {
		missing[row] = true
	}
	m.tr.consume(region, settleWithin, "the rows", func(rec *kgo.Record) (bool, string) {
		version := header(rec, "epoch") + " " + string(rec.Value)
		if seen[version] {
			m.t.Errorf("%s comes twice", version)
		}
		seen[version] = true
		delete(missing, rowRank.ReplaceAllString(string(rec.Value), "}"))
		return len(missing) == 0, fmt.Sprint("these are missing: ", missing)
	}, "rows")
}
