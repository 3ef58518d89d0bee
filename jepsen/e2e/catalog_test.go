package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const tieBreaker = "tie"

var twoAndAWitness = layout{regions: []string{east, west}, witness: tieBreaker}

// acknowledge gives a command once. It must succeed, and must not say that it may not last.
func (d *deployment) acknowledge(region string, args ...string) (printed string) {
	d.t.Helper()
	r := d.give(region, append(args, "--timeout", settleWithin.String())...)
	if r.status != 0 {
		d.t.Fatalf("%s in %s: status %d: %s", strings.Join(args, " "), region, r.status, r.stderr)
	}
	if said := string(r.stderr); strings.Contains(said, "may be undone") || strings.Contains(said, "may undo") {
		d.t.Errorf("%s in %s warns: %s", strings.Join(args, " "), region, r.stderr)
	}
	return string(r.stdout)
}

// own gives all shards to a region. A busy machine may have moved them.
func (d *deployment) own(region string) {
	d.t.Helper()
	d.until(region, "owner", "flip", "--to", region, "--all")
}

// isolateTheOwner has east, which is cut from west, lose the witness too. Once west has taken over what it may, all links return, and west
// gets the catalog and changes it. That is when an owner would displace the entries that it lacks.
func (d *ordersCluster) isolateTheOwner() {
	d.t.Helper()
	d.cut(east, tieBreaker)
	d.awaitOwner(west, 1)
	d.give(west, "table", "apply", writeTable(d.t, "early", "type: counter\n"), "--timeout", "5s") // it succeeds only if west has the catalog
	d.heal(east, tieBreaker)
	d.heal(east, west)
	d.own(west)
	d.acknowledge(west, "table", "apply", writeTable(d.t, "late", "type: counter\n"))
}

func TestAJobThatIsAppliedDuringACutOutlivesATakeover(t *testing.T) {
	t.Parallel()
	d := startOrders(t, twoAndAWitness)
	d.own(east)
	d.cut(east, west)
	d.acknowledge(east, "job", "apply", d.view("sales", countOnly))
	d.sell(east, 1000)
	d.trim(east)
	d.isolateTheOwner()
	d.sell(east, 100)
	d.awaitTotals("sales", orderTotals{N: 1100}, east, west)
}

func TestAChangeThatKeepsStateDuringACutOutlivesATakeover(t *testing.T) {
	t.Parallel()
	d := startOrders(t, twoAndAWitness)
	d.acknowledge(east, "job", "apply", d.view("sales", countOnly))
	d.sell(east, 1000)
	d.trim(east)
	d.own(east)
	d.cut(east, west)
	d.acknowledge(east, "job", "apply", d.view("sales", withTips), "--replace", "--keep-state", "--without", west)
	d.sell(east, 500)
	d.trim(east)
	d.isolateTheOwner()
	d.sell(east, 100)
	d.awaitTotals("sales", orderTotals{N: 1600, Tips: 600}, east, west)
}

func TestPausesDeletesAndTablesDuringACutOutliveATakeover(t *testing.T) {
	t.Parallel()
	d := startOrders(t, twoAndAWitness)
	d.acknowledge(east, "job", "apply", d.view("paused", countOnly), d.view("deleted", countOnly))
	d.acknowledge(east, "table", "apply", writeTable(t, "dropped", "type: counter\n"))
	d.own(east)
	d.cut(east, west)
	d.acknowledge(east, "job", "pause", "paused")
	d.acknowledge(east, "job", "delete", "deleted")
	d.acknowledge(east, "table", "drop", "dropped")
	d.acknowledge(east, "table", "apply", writeTable(t, "visits", "type: counter\n"))
	d.mustTable(east, "incr", "visits", "k", "3")
	d.isolateTheOwner()
	for _, region := range []string{east, west} {
		d.awaitValue(region, "visits", "k", "3")
		d.awaitJobs(region, "paused:paused")
		if tables := d.tables(region); strings.Contains(tables, "dropped") {
			t.Errorf("%s has the tables %s", region, tables)
		}
	}
}

// awaitJobs waits until a region lists exactly some generations, as NAME:STATE.
func (d *deployment) awaitJobs(region string, want ...string) {
	d.t.Helper()
	await(d.t, settleWithin, fmt.Sprint(region, " to list ", want), func() (bool, string) {
		all, err := d.generations(region)
		got := lists.Map(all, func(j *watershedv1.Job) string { return j.GetName() + ":" + j.GetState() })
		return err == nil && slices.Equal(got, want), fmt.Sprint(got, err)
	})
}

func TestARegionThatIsAddedDuringACutStaysAMember(t *testing.T) {
	t.Parallel()
	d := startOrders(t, twoAndAWitness)
	d.acknowledge(east, "job", "apply", d.view("sales", countOnly))
	added := d.declare(south)
	d.connect(south, added.Kafka)
	restart(d.node(tieBreaker, 0), d.node(west, 0), d.node(east, 0))
	d.own(east)
	d.cut(east, west)
	d.acknowledge(east, "region", "add", south)
	d.isolateTheOwner()
	added.start()
	d.Regions[south] = added.Regions[south]
	d.sell(east, 100)
	d.sell(south, 100)
	d.awaitTotals("sales", orderTotals{N: 200}, east, west, south)
}

// Without a witness the owner confirms alone, and can't know that its disks are old.
func TestAJobThatIsAppliedOnOldDisksTakesNoRescaleBack(t *testing.T) {
	t.Parallel()
	d := startOrders(t, layout{regions: []string{east, west}})
	sellInBoth := func(each, total int) {
		d.sell(east, each)
		d.sell(west, each)
		d.awaitTotals("sales", orderTotals{N: total}, east, west)
	}
	d.acknowledge(east, "job", "apply", d.view("sales", countOnly))
	sellInBoth(100, 200)
	d.trim(east)
	d.trim(west)
	goBack := d.copyDisks(east)
	d.restartAll(east)
	d.own(east)
	rescaleTo(t, d.endpoint(east), "sales", 2)
	d.awaitJobs(west, "sales:running")
	sellInBoth(400, 1000)
	d.trim(east)
	d.trim(west)

	d.cut(east, west)
	goBack()
	d.acknowledge(east, "job", "apply", d.view("other", countOnly))
	d.heal(east, west)
	sellInBoth(50, 1100)
	d.awaitTotals("other", orderTotals{N: 100}, east, west)
	for _, region := range []string{east, west} {
		if j, err := d.showJob(region, "sales"); err != nil || j.GetShards().GetCount() != 2 {
			t.Errorf("in %s the job has the shards %v: %v", region, j.GetShards(), err)
		}
	}
}

func TestAnOwnerInTheMinorityAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	d := startOrders(t, twoAndAWitness)
	d.acknowledge(east, "job", "apply", d.view("sales", countOnly))
	d.own(east)
	d.cut(east, west)
	d.cut(east, tieBreaker)
	for _, command := range [][]string{
		{"job", "apply", d.view("other", countOnly)},
		{"job", "pause", "sales"},
		{"job", "delete", "sales"},
		{"table", "apply", writeTable(t, "visits", "type: counter\n")},
	} {
		if r := d.give(east, append(command, "--timeout", "5s")...); r.status != 1 && r.status != 3 {
			t.Errorf("%s: status %d: %s", command, r.status, r.stderr)
		}
	}
}

// Of three regions, west is the second that holds the entry. The owner is killed while it waits for the third.
func TestAnEntryStandsThoughItsOwnerDiesBeforeItResponds(t *testing.T) {
	t.Parallel()
	d := startOrders(t, layout{regions: []string{east, west, south}})
	d.own(east)
	d.cut(east, south)
	d.cut(west, south)
	file, ended := d.view("sales", countOnly), make(chan result, 1)
	go func() { ended <- d.give(east, "job", "apply", file, "--timeout", "20s") }()
	d.awaitJobs(west, "sales:running")
	d.killAll(east)
	first, err := d.showJob(west, "sales")
	noError(t, err)
	d.sell(west, 100)
	d.trim(west)
	if r := <-ended; r.status != 0 && r.status != 3 {
		t.Errorf("the job runs, and its command has failed with status %d: %s", r.status, r.stderr)
	}

	d.heal(west, south)
	d.until(south, "table", "apply", writeTable(t, "visits", "type: counter\n")) // so there is a new owner
	if again := d.acknowledge(south, "job", "apply", file, "--output", "jsonl"); !strings.Contains(again, `"changed":false`) {
		t.Errorf("the repeated command prints %s", again)
	}
	d.heal(east, south)
	d.restartAll(east)
	d.sell(south, 10)
	d.awaitTotals("sales", orderTotals{N: 110}, east, west, south)
	if last, err := d.showJob(east, "sales"); err != nil || !bytes.Equal(last.GetGeneration(), first.GetGeneration()) {
		t.Errorf("the job began as %x, and is now %x: %v", first.GetGeneration(), last.GetGeneration(), err)
	}
}

// While west is away, the name gets a new job, the catalog gets many more entries, and its owner restarts.
func TestAJobThatIsDeletedWhileARegionIsAwayStaysDeleted(t *testing.T) {
	t.Parallel()
	d := startOrders(t, twoAndAWitness)
	d.acknowledge(east, "job", "apply", d.view("gone", countOnly), d.view("sales", countOnly))
	d.sell(east, 100)
	d.sell(west, 100)
	d.awaitTotals("sales", orderTotals{N: 200}, east, west)
	d.trim(east)
	d.trim(west)
	d.own(east)
	d.killAll(west)

	d.acknowledge(east, "job", "delete", "gone")
	d.acknowledge(east, "job", "delete", "sales")
	if _, err := d.totals(east, "gone"); err == nil {
		t.Error("the deleted job can still be queried")
	}
	d.acknowledge(east, "job", "apply", d.view("sales", withTips))
	d.sell(east, 30)
	d.trim(east)
	for range 5 {
		d.acknowledge(east, "job", "pause", "sales")
		d.acknowledge(east, "job", "resume", "sales")
	}
	restart(d.node(east, 0))
	d.awaitJobs(east, "sales:running")

	d.restartAll(west)
	d.sell(west, 4)
	d.awaitTotals("sales", orderTotals{N: 34, Tips: 34}, east, west)
	d.own(west)
	for _, region := range []string{east, west} {
		d.awaitJobs(region, "sales:running")
	}
}

func TestForcingBothSidesKeepsTheJobsAndTheStateOfBoth(t *testing.T) {
	t.Parallel()
	d := startOrders(t, layout{regions: []string{east, west}})
	d.acknowledge(east, "job", "apply", d.view("sales", countOnly))
	d.sell(east, 100)
	d.awaitTotals("sales", orderTotals{N: 100}, east, west)
	d.trim(east)
	d.cut(east, west)
	sides := []struct {
		region, other, job, aggregates string
		orders                         int
	}{{east, west, "eastern", withTips, 20}, {west, east, "western", withFees, 3}}
	for _, s := range sides {
		await(t, settleWithin, s.region+" to be the owner by force", func() (bool, string) {
			r := d.give(s.region, "owner", "force", "--to", s.region, "--all", "--yes")
			return r.status == 0 && d.serves(s.region, 0), string(r.stderr)
		})
		d.acknowledge(s.region, "job", "apply", d.view(s.job, countOnly))
		d.acknowledge(s.region, "table", "apply", writeTable(t, s.job+"-visits", "type: counter\n"))
		d.mustTable(s.region, "incr", s.job+"-visits", "k", "3")
		d.acknowledge(s.region, "job", "apply", d.view("sales", s.aggregates), "--replace", "--keep-state", "--without", s.other)
		d.sell(s.region, s.orders)
		d.trim(s.region)
	}
	d.heal(east, west)

	for _, s := range sides {
		d.awaitTotals(s.job, orderTotals{N: s.orders}, east, west)
		d.awaitValue(s.other, s.job+"-visits", "k", "3")
	}
	var conflict struct{ ID, Key string }
	await(t, settleWithin, "the job to be the only conflict", func() (bool, string) {
		r := d.give(east, "conflicts", "list", "--output", "jsonl")
		return json.Unmarshal(r.stdout, &conflict) == nil && conflict.Key == "job sales", string(r.stdout) + string(r.stderr)
	})
	await(t, settleWithin, "the metric of the alert WatershedWritesLost", func() (bool, string) {
		return slices.ContainsFunc([]string{east, west}, func(region string) bool {
			return metric(t, d.node(region, 0).HTTP, `watershed_owner_conflicts{shard="0"}`) > 0
		}), "it is 0 in both regions"
	})

	// Each version has its own side's orders only in its state. The other side's are gone from the topic, and stay in the other version.
	serves := func(region string, tips bool) {
		await(t, settleWithin, fmt.Sprintf("the version with tips %t in %s", tips, region), func() (bool, string) {
			got, err := d.totals(region, "sales")
			if tips {
				return got.N >= 120 && got.Tips == 20, fmt.Sprintf("%+v, %v", got, err)
			}
			return got.N >= 103 && got.Fees == 3, fmt.Sprintf("%+v, %v", got, err)
		})
	}
	j, err := d.showJob(east, "sales")
	noError(t, err)
	tips := strings.Contains(j.GetSql(), withTips)
	serves(east, tips)
	serves(west, tips)
	d.acknowledge(east, "conflicts", "replay", conflict.ID)
	serves(east, !tips)
	serves(west, !tips)
}

// The format rises in the owner's region first. A takeover then finds a successor that may or may not have followed.
func TestATakeoverDuringAnUpgradeLosesNoChangeOfTheCatalog(t *testing.T) {
	t.Parallel()
	raise := []string{"upgrade", "--to", fmt.Sprint(format.Newest)}
	install := func(d *ordersCluster, regions ...string) {
		for _, region := range regions {
			d.node(region, 0).Install(binary(d.t))
			restart(d.node(region, 0))
		}
		d.own(east)
	}
	// Each applies the job "during", which counts 10 orders, and leaves all regions connected.
	for name, upgrade := range map[string]func(d *ordersCluster){
		"while builds differ": func(d *ordersCluster) {
			install(d, east)
			d.killAll(east)
			d.awaitOwner(west, 0)
			d.until(west, "job", "apply", d.view("during", countOnly))
			d.sell(west, 10)
			d.trim(west)
			d.restartAll(east)
			install(d, west, tieBreaker)
			d.until(east, raise...)
		},
		"just after the raise": func(d *ordersCluster) {
			install(d, east, west, tieBreaker)
			d.until(east, raise...)
			d.killAll(east)
			d.awaitOwner(west, 0)
			d.until(west, "job", "apply", d.view("during", countOnly))
			d.sell(west, 10)
			d.trim(west)
			d.restartAll(east)
		},
		"before the successor is raised": func(d *ordersCluster) {
			install(d, east, west, tieBreaker)
			d.cut(east, west)
			d.until(east, append(raise, "--without", west)...)
			d.until(east, "job", "apply", d.view("during", countOnly))
			d.sell(east, 10)
			d.trim(east)
			d.isolateTheOwner()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := twoAndAWitness
			l.build = buildOf(t, previousRelease)
			d := startOrders(t, l)
			d.awaitFormat(previousFormat)
			d.until(east, "job", "apply", d.view("sales", countOnly), d.view("deleted", countOnly))
			d.until(east, "job", "delete", "deleted")
			d.sell(east, 100)
			d.awaitTotals("sales", orderTotals{N: 100}, east, west)
			d.trim(east)
			upgrade(d)
			d.awaitFormat(format.Newest)
			d.acknowledge(west, "job", "apply", d.view("after", countOnly))
			d.sell(east, 1)
			for job, orders := range map[string]int{"sales": 111, "during": 11, "after": 1} {
				d.awaitTotals(job, orderTotals{N: orders}, east, west)
			}
			for _, region := range []string{east, west} {
				d.awaitJobs(region, "after:running", "during:running", "sales:running")
			}
		})
	}
}
