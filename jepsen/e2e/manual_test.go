package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/s3"
)

// The procedures of docs/operations/restore.md and docs/operations/regions.md, with the commands as they are printed there, while events and writes continue.
// They end with every event in every region, and every write that was acknowledged.

// procedureDeployment is a deployment of regions of one node each, with an object store.
type procedureDeployment struct {
	testCluster
	place  string
	kafkas map[string]*kgo.Client
}

// newProcedureDeployment starts two regions. Both keep checkpoints.
func newProcedureDeployment(t testing.TB) (s *procedureDeployment, a, b *node) {
	t.Helper()
	binary(t)
	_, proxy := s3.Serve(t)
	s = &procedureDeployment{testCluster: newCluster(t, 2), place: proxy.Place("manual"), kafkas: map[string]*kgo.Client{}}
	a, b = s.region(east), s.region(west)
	a.start()
	b.start()
	return s, a, b
}

// region makes up a region with a Kafka.
func (s *procedureDeployment) region(name string) *node {
	s.t.Helper()
	kafka, cl := broker(s.t, "")
	createTopic(s.t, cl, "events", 1)
	s.kafkas[name] = cl
	l := s.addSingle(name, kafka.ListenAddrs()...)
	l.More = fmt.Sprintf("checkpoints: {url: %q, interval: 1s}\n", s.place)
	return l
}

// as is what stands for placeholders where a region is asked about others.
func (s *procedureDeployment) as(at *node, more ...string) map[string]string {
	as := map[string]string{"E": at.GRPC}
	for i := 0; i < len(more); i += 2 {
		as[more[i]] = more[i+1]
	}
	return as
}

// serves reports whether a region serves all shards, as `owner show` prints it.
func serves(region string) func(string) bool {
	return func(said string) bool {
		return strings.Count(said, fmt.Sprintf(`"region":%q,"owner":%q`, region, region)) == 2 && strings.Count(said, `"serves":true`) == 2
	}
}

// without reports whether `owner force` names the region that it continues without.
func without(region string) func(string) bool {
	return func(said string) bool { return strings.Contains(said, fmt.Sprintf(`"without":[%q]`, region)) }
}

// TestAnOwnerIsRestored: docs/operations/restore.md, as the operator of two regions follows it whose owner has lost its disks; he gives some commands
// too early, and some twice.
func TestAnOwnerIsRestored(t *testing.T) {
	t.Parallel()
	s, a, b := newProcedureDeployment(t)
	load := newLoad(t, s.kafkas, a.GRPC, b.GRPC)
	load.goesOn()
	keep := readProcedure(t, "operations/restore.md", "Keeping checkpoints", s.as(a))
	keep.must("watershed checkpoint now")
	keep.must("watershed savepoint create")
	if list := keep.must("watershed checkpoint list"); !strings.Contains(list, "before-upgrade") {
		t.Errorf("the savepoint is not among %s", list)
	}
	readProcedure(t, "runbook.md", "Restore a region", s.as(a)).must("watershed checkpoint list")
	a.lose()
	readProcedure(t, "runbook.md", "Nobody owns a shard", s.as(b)).must("watershed owner show")

	owner := readProcedure(t, "operations/restore.md", "One of several regions", s.as(b, "OTHER", west, "REGION", east))
	owner.must("watershed job list")
	owner.until("watershed owner force", west+" to be the owner", without(east))
	owner.until("watershed owner show", "all shards to be served", serves(west))
	owner.must("watershed owner force") // twice: nothing is left to be forced
	lost := readProcedure(t, "runbook.md", "A region is lost", s.as(b, "OTHER", west, "REGION", east))
	lost.must("watershed owner force")
	lost.until("watershed owner show", "all shards to be served", serves(west))
	lost.until("watershed region away", "the region to be left out", func(said string) bool { return strings.Contains(said, east) })
	lost.must("watershed source show")
	load.goesOn()

	disks := readProcedure(t, "operations/restore.md", "A region that has lost its disks", s.as(b))
	disks.must("watershed region list")
	disks.must("watershed owner show")
	a.Region.Member = 4
	restart(b)
	disks.as["FILE"] = a.config()
	disks.must("watershed checkpoint restore latest")
	disks.must("watershed checkpoint restore latest")
	a.start()
	disks.run("watershed checkpoint restore latest").refused(t, 1, "already contains data")

	owner.until("watershed job list", "the jobs to be there", func(said string) bool { return strings.Contains(said, "events") })
	owner.until("watershed owner flip", "the shards to be given back", func(string) bool { return true })
	owner.until("watershed owner show", east+" to serve again", serves(east))
	load.goesOn()
	load.whole(a.GRPC, b.GRPC)
}

// TestAStandbyTakesOver: docs/operations/restore.md, for a region that owns nothing and whose checkpoints a standby has followed.
func TestAStandbyTakesOver(t *testing.T) {
	t.Parallel()
	s, a, b := newProcedureDeployment(t)
	load := newLoad(t, s.kafkas, a.GRPC, b.GRPC)
	load.goesOn()
	standby := readProcedure(t, "operations/restore.md", "A standby", s.as(a))
	next := s.addRegion(west, 0, b.Region.Kafka...).addNode("standby")
	next.Region.Member, next.More = 5, b.More
	s.Regions = slices.Delete(s.Regions, 1, 2) // files that are written from now on have the standby in its place
	standby.as["FILE"] = next.config()
	follow := standby.beside("watershed checkpoint follow")
	await(t, settleWithin, "a checkpoint to be followed", func() (bool, string) {
		return strings.Contains(follow.said.String(), "a checkpoint is here"), follow.said.String()
	})
	b.lose()
	if !follow.Stop(stopWithin) || follow.Err() != nil {
		t.Errorf("the standby ends with %v: %s", follow.Err(), follow.said)
	}
	restart(a)
	next.More = strings.Replace(next.More, "}", ", restore: latest}", 1)
	next.start()
	// He has begun with the last step: nothing is lost by that, and the first one helps still.
	several := readProcedure(t, "operations/restore.md", "One of several regions", s.as(a, "OTHER", east, "REGION", west))
	several.until("watershed owner force", east+" to go on alone", without(west))
	several.until("watershed owner show", "the standby to be taken in", func(said string) bool {
		return serves(east)(said) && strings.Count(said, `"region":"`+west+`","state":"copy"`) == 4
	})
	several.must("watershed job list")
	several.must("watershed owner flip")
	load.goesOn()
	load.whole(a.GRPC, next.GRPC)
}

// TestRegionsComeAndGo: docs/operations/regions.md. A region is added, owns everything for a while and is removed again; then one is lost, removed by
// force, and comes back.
func TestRegionsComeAndGo(t *testing.T) {
	t.Parallel()
	s, a, b := newProcedureDeployment(t)
	load := newLoad(t, s.kafkas, a.GRPC)
	load.goesOn()

	add := readProcedure(t, "operations/regions.md", "Add a region", s.as(a, "REGION", "ap-south"))
	add.says("- {name: ap-south, member: 3, grpc: [", ", added: true}")
	c := s.region("ap-south")
	c.Region.Added = true
	restart(a, b)
	add.must("watershed region add")
	add.must("watershed region add")
	c.start()
	load.send("ap-south", s.kafkas["ap-south"])
	add.until("watershed owner show", "it to count as a copy", func(said string) bool {
		return !strings.Contains(said, "joining") && strings.Count(said, `"region":"ap-south","state":"copy"`) == 6
	})
	add.must("watershed topology")

	gone := readProcedure(t, "operations/regions.md", "Remove a region for good", s.as(a, "REGION", "ap-south", "OTHER", "ap-south"))
	gone.until("watershed owner flip", "the new region to own all", func(string) bool { return true })
	gone.run("watershed region remove").refused(t, 1, "it owns shards 0, 1")
	load.send("ap-south", nil)
	gone.as["OTHER"] = east
	gone.must("watershed owner flip")
	gone.until("watershed region check", "nothing to be lost", func(string) bool { return true })
	gone.until("watershed region remove", "it to be removed", func(said string) bool { return strings.Contains(said, `"lost":[]`) })
	gone.run("watershed region remove").refused(t, 1, `no region "ap-south"`)
	c.stop()
	if said := gone.must("watershed region list"); strings.Contains(said, "ap-south") {
		t.Errorf("it is still a region: %s", said)
	}
	load.goesOn()

	load.send(west, nil) // what its Kafka gets from here on nobody reads
	gone.as["REGION"] = west
	gone.must("watershed region add") // it stays, as it always did
	gone.until("watershed region check", "all to be held in "+east, func(string) bool { return true })
	b.Kill()
	gone.until("watershed owner force", east+" to go on alone", without(west))
	if said := gone.must("watershed region remove REGION --force"); !strings.Contains(said, "since the others were last found to hold all") {
		t.Errorf("it does not say what may be lost: %s", said)
	}
	load.goesOn()
	b.start()
	back := readProcedure(t, "operations/regions.md", "A removed region comes back", map[string]string{"E": b.GRPC, "R": b.GRPC, "ID": "0/1@1/1"})
	back.until("watershed owner show", "it to hear that it was removed", func(said string) bool { return strings.Contains(said, `"standing":"removed"`) })
	back.must("watershed conflicts list")
	back.run("watershed conflicts replay").refused(t, 1) // nothing is in the ledger: all was held by both
	load.whole(a.GRPC)
}
