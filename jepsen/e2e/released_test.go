package e2e

import (
	"bytes"
	"cmp"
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
const upgradeSteps = 4

// upgradeRun is a deployment that an earlier build has founded, on its way to the present one.
type upgradeRun struct {
	*loadedDeployment
	dev      *dev
	t        *testing.T
	old, now string // the builds
	format   int    // in force
	flags    []string
	trials   []upgradeJob
	jobs     []string // that the old build has left
}

// foundWith has the build of a format found two regions and a witness. They get jobs that every format allows, and what additions bring.
func foundWith(t *testing.T, commit string, format int, additions []addition) *upgradeRun {
	u := &upgradeRun{t: t, now: binary(t), old: buildOf(t, commit), format: format}
	loads := []*caseLoad{
		newCaseLoad(t, "rides-surge", "rides-surge-", windowsPart, east, west),
		newCaseLoad(t, "mixed-values", "mixed-values-", "", east, west),
		newCaseLoad(t, "rides-poisoned-sessions", "rides-poisoned-sessions-", sidePart, east, west),
	}
	for _, add := range additions {
		for _, name := range add.cases {
			loads = append(loads, newCaseLoad(t, name, name+"-", windowsPart, east, west))
		}
		for _, prepare := range add.trials {
			u.trials = append(u.trials, prepare(u))
		}
	}
	d := &dev{deployment: &deployment{t: t}, dir: filepath.Join(t.TempDir(), "deployment"), build: filepath.Join(t.TempDir(), "watershed")}
	d.exchange(u.old)
	d.run(append([]string{"--regions", east + "," + west, "--witness", "tie", "--nodes", "3", "--shards", "2"}, u.flags...)...)
	d.awaitFormat(format)
	u.dev, u.loadedDeployment = d, dealTo(d.deployment, loads)
	return u
}

// awaitFormat waits for a witness too: what needs a format is refused until all regions have it.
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
	u.checkTrials(i)
}

func (u *upgradeRun) checkTrials(i int) {
	u.t.Helper()
	for _, x := range u.trials {
		x.check(i)
	}
}

// opensWhole ends the whole deployment, which has taken the first step and all tables, and starts it with the present build: every region says
// the same as before.
func (u *upgradeRun) opensWhole(killed bool) {
	u.t.Helper()
	rows := func(region string, l *caseLoad) string {
		return string(lines(u.settlePart(region, l, 1, upgradeSteps).rows(u.t)))
	}
	before := map[string]string{}
	u.jobs = u.listedJobs(u.old, east)
	for _, region := range u.regions() {
		for _, l := range u.loads {
			before[region+l.job] = rows(region, l)
		}
		await(u.t, settleWithin, region+" to have all tables", func() (bool, string) {
			before[region] = u.says(u.old, region)
			return strings.Count(before[region], `"first"`) >= 6 && strings.Count(before[region], `"second"`) >= 6, before[region]
		})
	}
	if killed {
		for _, region := range []string{"tie", east, west} { // the witness first, so that nobody takes over
			u.dev.killAll(region)
		}
	}
	u.dev.stop()
	u.dev.exchange(u.now)
	u.dev.start(u.flags...)
	for _, region := range u.regions() {
		for _, l := range u.loads {
			if got := rows(region, l); got != before[region+l.job] {
				u.t.Errorf("%s in %s:\n%s\nbefore the upgrade:\n%s", l.job, region, got, before[region+l.job])
			}
		}
		if got := u.says(u.now, region); got != before[region] {
			u.t.Errorf("tables in %s:\n%s\nbefore the upgrade:\n%s", region, got, before[region])
		}
	}
	u.keepsItsJobs()
	u.checkTrials(0)
}

// listedJobs returns the name, the generation and the state of each job and pipe.
func (u *upgradeRun) listedJobs(build, region string) (jobs []string) {
	u.t.Helper()
	listed := u.ok(build, region, "job", "list", "--output", "jsonl")
	if build == u.now || u.format >= 5 {
		listed += u.ok(build, region, "pipe", "list", "--output", "jsonl")
	}
	for line := range strings.Lines(listed) {
		var j struct{ Job, Pipe, Generation, State string }
		noError(u.t, json.Unmarshal([]byte(line), &j))
		if j.Job+j.Pipe == "" || j.Generation == "" {
			u.t.Fatalf("%s lists %s", filepath.Base(build), line)
		}
		if j.State != "deleted" {
			jobs = append(jobs, fmt.Sprint(j.Job, j.Pipe, " ", j.Generation, " ", cmp.Or(j.State, "running"))) // the first pipes had no state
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

// roll restarts a whole region and a node of the other one with a build, node by node.
func (u *upgradeRun) roll(build string) {
	u.t.Helper()
	u.dev.exchange(build)
	for i := range 3 {
		u.dev.restart(west, i)
		if i == 0 {
			u.dev.restart(east, i)
		}
		u.writeAll(u.now, east, fmt.Sprint("mixed", i))
		u.writeAll(u.old, west, fmt.Sprint("mixed", i))
	}
	u.sameChains(east, west)
}

// rolledBack returns a program that starts the old build as an operator does who goes back: without the fields pass_env and http in a
// node's file, which today's dev writes.
func (u *upgradeRun) rolledBack() string {
	path := filepath.Join(u.t.TempDir(), "old")
	const script = `#!/bin/sh
if [ "$1" = node ]; then
  awk '$0 == "http:" || $1 == "api:" { next } $1 == "pass_env:" { gone = 1; next } !(gone && $1 == "-" && NF == 2) { gone = 0; print }' "$3" >"$3.old" && mv "$3.old" "$3"
fi
exec '%s' "$@"
`
	noError(u.t, os.WriteFile(path, fmt.Appendf(nil, script, u.old), 0o700))
	return path
}

// upgradeFrom: what the build of a format has stored is whole with the present build; both work side by side in a region and between
// regions, in every order, and each one's command line with the other's nodes; and all goes on when the newest format comes into force.
func upgradeFrom(t *testing.T, commit string, format int, additions []addition, killed bool) {
	u := foundWith(t, commit, format, additions)
	u.step(0, func() {
		for _, x := range tablesOfAllKinds {
			u.ok(u.old, west, "table", "apply", writeTable(t, x.name, x.file))
		}
		u.applyTo("job", fmt.Sprintf(idleJob, "deleted"), "idle")
		u.ok(u.old, west, "job", "delete", "deleted")
		u.writeAll(u.old, east, "first")
		u.writeAll(u.old, west, "second")
	})
	u.opensWhole(killed)
	u.step(1, func() { u.roll(u.rolledBack()) })
	u.step(2, func() { u.roll(u.now) })
	if in, said := u.inForce(u.now, east); in != format {
		t.Errorf("a deployment that began with format %d is raised without being told: %s", format, said)
	}
	u.step(3, func() {
		_, u.format = formatCommits()
		await(t, settleWithin, "the raise, which is refused while a node is slow to answer", func() (bool, string) {
			_, err := u.tryBuild(u.old, east, "upgrade", "--to", fmt.Sprint(u.format))
			return err == nil, fmt.Sprint(err)
		})
		u.awaitFormat(u.format)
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

func TestTheReleaseIsUpgraded(t *testing.T) { upgradeFrom(t, releases[1], 1, nil, false) }

// everyFormatEnv asks for the series that jepsen/upgrades.sh runs.
const everyFormatEnv = "WATERSHED_EVERY_FORMAT"

// TestEveryFormatIsUpgraded does the same for each format, with all that it and those before it have added in use. The old build's nodes
// are killed, so the present one also replays their logs and ends their batches.
func TestEveryFormatIsUpgraded(t *testing.T) {
	if os.Getenv(everyFormatEnv) == "" {
		t.Skipf("a series of its own: set %s=1", everyFormatEnv)
	}
	_, newest := formatCommits()
	for format := 1; format <= newest; format++ {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			for _, commit := range writersOf(format) {
				t.Run(commit, func(t *testing.T) { upgradeFrom(t, commit, format, additions[:format], true) })
			}
		})
	}
}
