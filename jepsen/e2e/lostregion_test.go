package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/mirror"
)

// A region is lost with its Kafka while records flow to both. The other one takes what had been mirrored of its log, nothing
// having come of it from the region itself; and when that returns, with records that nobody else has, both have the oracle's
// rows to the byte.
func TestSourcesOutliveTheirRegion(t *testing.T) {
	t.Parallel()
	binary(t)
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--mirror")
	k := dealTo(d.deployment, []*caseLoad{newCaseLoad(t, "rides-surge", "", "", east, west)})
	const steps = 4
	k.beside(0, steps, nil)
	k.taken(west, 1, steps) // what a shard has never heard of a lost region's logs is left until that is back
	k.beside(1, steps, func() { d.killAll(east) })
	k.beside(2, steps, nil)
	k.taken(west, 3, steps)
	said := must(t, append([]string{"source", "show", "--output", "table"}, k.endpoint(west)...)...)
	if !strings.Contains(string(said), "running from a copy") {
		t.Errorf("no source is worked from a copy:\n%s", said)
	}
	k.peek("a region lost", west)
	d.order("kill", east+"-to-"+west)
	k.beside(3, steps, nil)
	d.order("kill", east+"-kafka")
	d.order("restart", east+"-kafka")
	d.restartAll(east)
	d.order("restart", east+"-to-"+west)
	k.check()
}

// taken waits until a region has taken i of n steps of every log.
func (k *loadedDeployment) taken(region string, i, n int) {
	k.t.Helper()
	for _, l := range k.loads {
		await(k.t, settleWithin, fmt.Sprintf("%s to take what was written of %s", region, l.job), func() (bool, string) {
			a, err := k.query(region, l.job)
			if err != nil {
				return false, err.Error()
			}
			for _, p := range l.logs {
				at, want := a.Frontiers[p.Region][fmt.Sprintf("%s/%d", l.topics[p.Topic], p.Number)], int64(len(p.Records)*i/n)
				if at < want {
					return false, fmt.Sprintf("at %d of %d in %s/%s/%d", at, want, p.Region, l.topics[p.Topic], p.Number)
				}
			}
			return true, ""
		})
	}
}

// A topic is deleted and recreated: its source stops, and continues with the new one when it is sealed, in both regions. No record
// is counted twice or left out, nor are those that its region had not read and another one has a copy of.
func TestARecreatedTopicResumesWhenSealedAndCountsOnce(t *testing.T) {
	t.Parallel()
	binary(t)
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), "--regions", east+","+west, "--shards", "2", "--nodes", "1", "--mirror")
	cl := newTraffic(t, d.deployment, nil, "events").clients[east]
	load := newLoad(t, nil, d.Regions[east].GRPC[0], d.Regions[west].GRPC[0])
	both := func(n int) {
		t.Helper()
		for _, region := range []string{east, west} {
			awaitRows(t, counted("a", n), d.endpoint(region)...)
		}
	}
	produceEvents(t, cl, "a", 5)
	both(5)
	page := readProcedure(t, "runbook.md", "A partition is stopped", map[string]string{"E": d.Regions[west].GRPC[0], "REGION": east, "TOPIC": "events",
		"PARTITION": "0"})
	page.run("watershed source seal").refused(t, 1, "still being read")
	open := readProcedure(t, "runbook.md", "Windows stay open", map[string]string{"E": d.Regions[west].GRPC[0], "JOB": "events"})
	open.must("watershed explain")
	copies := mirror.NewCopies(dialKafka(t, d.Regions[west].Kafka[0]), east)
	d.kill(east, 0)
	produceEvents(t, cl, "a", 3)
	await(t, settleWithin, "the copy", func() (bool, string) {
		reach, err := copies.Reach(t.Context(), log.Partition{Topic: "events"})
		return err == nil && reach.Offset == 8, fmt.Sprint(reach, err)
	})
	if _, err := kadm.NewClient(cl).DeleteTopic(t.Context(), "events"); err != nil {
		t.Fatal(err)
	}
	createTopic(t, cl, "events", 1)
	cl.PurgeTopicsFromClient("events")
	produceEvents(t, cl, "a", 4)
	d.restart(east, 0)
	await(t, settleWithin, "the source to stop", func() (bool, string) {
		r := page.run("watershed source show")
		return strings.Contains(string(r.stdout), "topic was made again"), string(r.stdout) + string(r.stderr)
	})
	page.must("watershed source seal")
	both(12)
	produceEvents(t, cl, "a", 2)
	both(14)
	load.whole(d.Regions[east].GRPC[0], d.Regions[west].GRPC[0])
}
