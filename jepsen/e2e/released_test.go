package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/jepsen/versions"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// exchange puts another build in place of the one that runs a deployment. What runs continues; what is started or restarted
// from then on is of that build.
func (d *dev) exchange(build string) {
	d.t.Helper()
	from, err := os.Open(build)
	if err != nil {
		d.t.Fatal(err)
	}
	defer from.Close()
	to, err := os.OpenFile(d.build+".new", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	if err != nil {
		d.t.Fatal(err)
	}
	_, err = io.Copy(to, from)
	if closed := to.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = os.Rename(d.build+".new", d.build)
	}
	if err != nil {
		d.t.Fatal(err)
	}
}

// tablesOfAllKinds are tables with a way to write each.
var tablesOfAllKinds = []struct{ name, file, write string }{
	{"visits", "type: counter\n", "incr visits %s 3"},
	{"stock", "type: updown\n", "decr stock %s 2"},
	{"mottos", "type: register\n", "put mottos %s %[1]s"},
	{"tags", "type: set\n", "add tags %s red"},
	{"marks", "type: lww-set\n", "add marks %s blue"},
	{"drivers", "type: owned\ndurability: quorum\n", "put drivers %s %[1]s"},
}

// writeAll writes a key of each table, with a build's own command line.
func (d *deployment) writeAll(build, region, key string) {
	d.t.Helper()
	for _, x := range tablesOfAllKinds {
		args := append([]string{"table"}, strings.Fields(fmt.Sprintf(x.write, key))...)
		d.ok(build, region, args...)
	}
}

// ok runs a command of a build that is to succeed in a region, and returns what it prints.
func (d *deployment) ok(build, region string, args ...string) string {
	d.t.Helper()
	said, err := d.tryBuild(build, region, args...)
	if err != nil {
		d.t.Fatal(err)
	}
	return said
}

// tryBuild is ok for a command that may fail.
func (d *deployment) tryBuild(build, region string, args ...string) (string, error) {
	cmd := exec.Command(build, slices.Concat(args, d.endpoint(region), []string{"--timeout", "60s"})...)
	cmd.Env = environment()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s %s in %s: %w: %s", filepath.Base(build), strings.Join(args, " "), region, err, stderr.Bytes())
	}
	return stdout.String(), nil
}

// inForce returns the format that is in force in a region, and all that the command says.
func (d *deployment) inForce(build, region string) (format int, said string) {
	d.t.Helper()
	said = d.ok(build, region, "upgrade", "--output", "json")
	var u upgrade
	if err := json.Unmarshal([]byte(said), &u); err != nil {
		d.t.Fatalf("%v: %s", err, said)
	}
	return u.InForce, said
}

// says returns all that a region says of its tables.
func (d *deployment) says(build, region string) string {
	d.t.Helper()
	out := d.ok(build, region, "table", "list", "--output", "jsonl")
	for _, x := range tablesOfAllKinds {
		out += x.name + ":\n" + d.ok(build, region, "table", "scan", x.name, "--output", "jsonl")
	}
	return out
}

// sameChains compares what the replicas of a region's shards have made of their logs: the chain holds each command, what came of
// it and what it wrote.
func (d *deployment) sameChains(regions ...string) {
	d.t.Helper()
	for _, region := range regions {
		top, err := d.topology(region)
		if err != nil {
			d.t.Fatal(err)
		}
		for _, r := range top.GetRegions() {
			for _, s := range r.GetShards() {
				if r.GetName() != region {
					continue
				}
				var first []byte
				for i, address := range d.Regions[region].GRPC {
					var answer *regionv1.ChainResponse
					await(d.t, settleWithin, fmt.Sprintf("%s to come to index %d of shard %d", nodeName(region, i), s.GetAppliedIndex(), s.GetShard()),
						func() (bool, string) {
							answer, err = askOne(address, 5*time.Second, regionv1.NewShardServiceClient, regionv1.ShardServiceClient.Chain,
								&regionv1.ChainRequest{Deployment: top.GetDeployment(), Shard: s.GetShard(), Index: s.GetAppliedIndex()})
							return err == nil && answer.GetKnown(), fmt.Sprint(err)
						})
					if i == 0 {
						first = answer.GetChain()
					} else if !bytes.Equal(first, answer.GetChain()) {
						d.t.Errorf("shard %d of %s at index %d: %s has chain %x, %s has %x", s.GetShard(), region, s.GetAppliedIndex(),
							nodeName(region, 0), first, nodeName(region, i), answer.GetChain())
					}
				}
			}
		}
	}
}

// idleJob is the file of a job whose topic stays empty, without its name.
const idleJob = "name: %s\nwindow: {global: true}\nsources: [{topic: idle, format: json, time: {field: n, unit: ms}, key: [n], aggregates: {events: count()}}]"

// upgradeSteps is in how many parts the input of an upgrade comes.
const upgradeSteps = 5

// upgradeRun is a deployment that the previous release has founded, on its way to the present one.
type upgradeRun struct {
	*loadedDeployment
	dev      *dev
	t        *testing.T
	old, now string // the builds
	flags    []string
	trials   []upgradeJob
	jobs     []string // that the old build has left
}

// foundWithThePreviousRelease starts two regions and a witness, and gives them the jobs of some cases.
func foundWithThePreviousRelease(t *testing.T) *upgradeRun {
	u := &upgradeRun{t: t, now: binary(t), old: buildOf(t, previousRelease)}
	loads := []*caseLoad{
		newCaseLoad(t, "rides-surge", "rides-surge-", windowsPart, east, west),
		newCaseLoad(t, "mixed-values", "mixed-values-", "", east, west),
		newCaseLoad(t, "rides-poisoned-sessions", "rides-poisoned-sessions-", sidePart, east, west),
	}
	for _, name := range []string{"rides-bridged-sessions", "sales-days", "sales-totals"} {
		loads = append(loads, newCaseLoad(t, name, name+"-", windowsPart, east, west))
	}
	for _, prepare := range trials {
		u.trials = append(u.trials, prepare(u))
	}
	d := &dev{deployment: &deployment{t: t}, dir: filepath.Join(t.TempDir(), "deployment"), build: filepath.Join(t.TempDir(), "watershed")}
	d.exchange(u.old)
	d.run(append([]string{"--regions", east + "," + west, "--witness", "tie", "--nodes", "3", "--shards", "2"}, u.flags...)...)
	d.awaitFormat(previousFormat)
	u.dev, u.loadedDeployment = d, dealTo(d.deployment, loads)
	return u
}

// awaitFormat waits for a witness too: jobs are refused until all regions have the newest format.
func (d *deployment) awaitFormat(format int) {
	d.t.Helper()
	for region := range d.Regions {
		await(d.t, settleWithin, fmt.Sprint("format ", format, " in ", region), func() (bool, string) {
			in, said := d.inForce(binary(d.t), region)
			return in == format, said
		})
	}
}

// step gives all jobs part i of their input, while something else happens.
func (u *upgradeRun) step(i int, meanwhile func()) {
	u.t.Helper()
	u.t.Logf("step %d", i)
	u.beside(i, upgradeSteps, func() {
		for _, x := range u.trials {
			x.feed(i)
		}
		meanwhile()
	})
	for _, x := range u.trials {
		x.check(i)
	}
}

// listedJobs returns the name, the generation and the state of each job and pipe.
func (u *upgradeRun) listedJobs(build, region string) (jobs []string) {
	u.t.Helper()
	listed := u.ok(build, region, "job", "list", "--output", "jsonl") + u.ok(build, region, "pipe", "list", "--output", "jsonl")
	for line := range strings.Lines(listed) {
		var j struct{ Job, Pipe, Generation, State string }
		noError(u.t, json.Unmarshal([]byte(line), &j))
		if j.Job+j.Pipe == "" || j.Generation == "" {
			u.t.Fatalf("%s lists %s", filepath.Base(build), line)
		}
		if j.State != "deleted" {
			jobs = append(jobs, fmt.Sprint(j.Job, j.Pipe, " ", j.Generation, " ", j.State))
		}
	}
	slices.Sort(jobs)
	return jobs
}

// keepsItsJobs waits until each region lists exactly the jobs that the old build has left.
func (u *upgradeRun) keepsItsJobs() {
	u.t.Helper()
	for _, region := range u.regions() {
		await(u.t, settleWithin, "the old build's jobs in "+region, func() (bool, string) {
			got := u.listedJobs(u.now, region)
			return slices.Equal(got, u.jobs), fmt.Sprintf("%q, want %q", got, u.jobs)
		})
	}
}

// changesItsCatalog has each build's command line apply and delete a job.
func (u *upgradeRun) changesItsCatalog() {
	u.t.Helper()
	for build, region := range map[string]string{u.old: west, u.now: east} {
		u.ok(build, region, "job", "apply", writeJob(u.t, fmt.Sprintf(idleJob, "passing")))
		u.ok(u.now, region, "job", "pause", "passing")
		u.ok(build, region, "job", "delete", "passing")
	}
}

// refusesChanges checks that the present build's nodes write no job file before the raise, whichever command line asks.
func (u *upgradeRun) refusesChanges() {
	u.t.Helper()
	for build, region := range map[string]string{u.old: west, u.now: east} {
		_, err := u.tryBuild(build, region, "job", "apply", writeJob(u.t, fmt.Sprintf(idleJob, "early")))
		if want := fmt.Sprint("watershed upgrade --to ", format.Newest); !strings.Contains(fmt.Sprint(err), want) {
			u.t.Errorf("a new job before the raise: %v; want a refusal that names %s", err, want)
		}
		u.ok(build, region, "job", "apply", writeJob(u.t, fmt.Sprintf(idleJob, "unchanged")))
	}
	u.ok(u.now, east, "job", "pause", "unchanged")
	u.ok(u.now, west, "job", "resume", "unchanged")
}

// roll restarts some nodes of a region with a build, one after the other. Each build's command line writes meanwhile.
func (u *upgradeRun) roll(build, region string, nodes ...int) {
	u.t.Helper()
	u.dev.exchange(build)
	for _, i := range nodes {
		u.dev.restart(region, i)
	}
	key := fmt.Sprint("rolled-", region, nodes[0])
	u.writeAll(u.now, east, key)
	u.writeAll(u.old, west, key)
}

// Both builds work side by side in a region and between regions, and each one's command line works with the other's nodes.
func TestARollingUpgradeFromThePreviousReleaseIsUndoneAndThenCompleted(t *testing.T) {
	u := foundWithThePreviousRelease(t)
	u.step(0, func() {
		for _, x := range tablesOfAllKinds {
			u.ok(u.old, west, "table", "apply", writeTable(t, x.name, x.file))
		}
		u.applyTo("job", fmt.Sprintf(idleJob, "deleted"), "idle")
		u.ok(u.old, west, "job", "delete", "deleted")
		u.applyTo("job", fmt.Sprintf(idleJob, "unchanged"))
		u.writeAll(u.old, east, "first")
		u.writeAll(u.old, west, "second")
	})
	u.jobs = u.listedJobs(u.old, east)
	u.step(1, func() {
		u.roll(u.now, west, 0, 1, 2)
		u.dev.kill(east, 0) // so the present build also replays a log, and ends the batches of sinks
		u.roll(u.now, east, 0, 1)
		u.sameChains(east, west)
	})
	u.keepsItsJobs()
	u.step(2, func() {
		u.roll(u.old, east, 0, 1)
		u.roll(u.old, west, 0, 1, 2)
		u.sameChains(east, west)
	})
	u.step(3, func() {
		u.roll(u.now, east, 0, 1, 2)
		u.roll(u.now, west, 0, 1, 2)
		u.dev.restart("tie", 0)
		if in, said := u.inForce(u.now, east); in != previousFormat {
			t.Errorf("the format is raised without the command: %s", said)
		}
		u.refusesChanges()
	})
	u.step(4, func() {
		await(t, settleWithin, "the raise, which is refused while a node is slow to answer", func() (bool, string) {
			_, err := u.tryBuild(u.old, east, "upgrade", "--to", fmt.Sprint(format.Newest))
			return err == nil, fmt.Sprint(err)
		})
		u.awaitFormat(format.Newest)
		u.writeAll(u.old, west, "raised")
		u.writeAll(u.now, east, "raised")
		u.changesItsCatalog()
	})
	u.keepsItsJobs()
	u.check()
	u.checkOutputs() // in both regions: with a witness, the second takes over whenever the first is slow to start
	for job, list := range u.versions() {
		sent := map[versions.Version]bool{}
		for _, v := range list {
			if sent[v] {
				t.Errorf("epoch %d sent %s of %s twice", v.Rank.Epoch, v.Text, job)
			}
			sent[v] = true
		}
	}
	u.sameChains(east, west)
	await(t, settleWithin, "the regions to say the same of their tables", func() (bool, string) {
		a, b := u.says(u.now, east), u.says(u.old, west)
		return a == b && strings.Contains(a, "raised"), a + "\n" + b
	})
}
