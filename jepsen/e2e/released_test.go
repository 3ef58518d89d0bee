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
	"sync"
	"testing"
	"time"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// release is the commit that others use: what it has stored opens with every later build, and it works beside them.
const release = "8bd1cb2"

// releasedBuild makes the release from this repository's history, once on a machine.
var releasedBuild = sync.OnceValues(func() (string, error) {
	run := func(dir, name string, args ...string) (string, error) {
		cmd := exec.Command(name, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out)), err
	}
	top, err := run(".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", fmt.Errorf("the release is built from the repository's history, and this is no clone of it: %w", err)
	}
	if _, err := run(top, "git", "cat-file", "-e", release+"^{commit}"); err != nil {
		return "", fmt.Errorf("this clone lacks commit %s, which is the release: a shallow clone gets it by `git fetch --unshallow`", release)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "watershed-release")
	path := filepath.Join(cache, release)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	source, err := os.MkdirTemp(cache, "source-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	if _, err := run(top, "git", "archive", "--format=tar", "--output="+filepath.Join(source, "source.tar"), release); err != nil {
		return "", err
	}
	if _, err := run(source, "tar", "-xf", "source.tar"); err != nil {
		return "", err
	}
	if _, err := run(source, "go", "build", "-o", "watershed-release", "./cmd/watershed"); err != nil {
		return "", err
	}
	return path, os.Rename(filepath.Join(source, "watershed-release"), path)
})

// released returns the path of the release's binary.
func released(t testing.TB) string {
	t.Helper()
	path, err := releasedBuild()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// exchange puts another build in place of the one that runs a deployment. What runs continues; what is started or restarted
// from then on is of that build.
func (d *deployment) exchange(build string) {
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
	cmd := exec.Command(build, slices.Concat(args, d.endpoint(region), []string{"--timeout", "60s"})...)
	cmd.Env = environment()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		d.t.Fatalf("%s %s in %s: %v: %s", filepath.Base(build), strings.Join(args, " "), region, err, stderr.Bytes())
	}
	return stdout.String()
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

// opensWhole stops the whole deployment, which has taken step i of n and all tables, and starts it with another build: every region says
// the same as before.
func (k *deck) opensWhole(old, now string, i, n int) {
	k.t.Helper()
	rows := func(region string, l *load) string { return string(lines(k.settlePart(region, l, i, n).rows(k.t))) }
	before := map[string]string{}
	for _, region := range k.regions() {
		for _, l := range k.loads {
			before[region+l.job] = rows(region, l)
		}
		await(k.t, settleWithin, region+" to have all tables", func() (bool, string) {
			before[region] = k.says(old, region)
			return strings.Count(before[region], `"first"`) >= 6 && strings.Count(before[region], `"second"`) >= 6, before[region]
		})
	}
	k.stop()
	k.exchange(now)
	k.start()
	for _, region := range k.regions() {
		for _, l := range k.loads {
			if got := rows(region, l); got != before[region+l.job] {
				k.t.Errorf("%s in %s:\n%s\nbefore the upgrade:\n%s", l.job, region, got, before[region+l.job])
			}
		}
		if got := k.says(now, region); got != before[region] {
			k.t.Errorf("tables in %s:\n%s\nbefore the upgrade:\n%s", region, got, before[region])
		}
	}
}

// TestTheReleaseIsUpgraded: what the release has stored is whole with the present build; both work side by side in a region and
// between regions, in every order, and each one's command line with the other's nodes; and all goes on when the newest format comes
// into force.
func TestTheReleaseIsUpgraded(t *testing.T) {
	now, old := binary(t), released(t)
	var loads []*load
	for _, l := range []struct{ name, extra string }{{"rides-surge", windowsPart}, {"mixed-values", ""}, {"rides-poisoned-sessions", ""}} {
		loads = append(loads, newLoad(t, l.name, l.name+"-", l.extra, east, west))
	}
	d := &deployment{t: t, dir: filepath.Join(t.TempDir(), "deployment"), build: filepath.Join(t.TempDir(), "watershed")}
	d.exchange(old)
	d.run("--regions", east+","+west, "--witness", "tie", "--nodes", "3", "--shards", "2")
	k := dealTo(d, loads)
	const steps = 4
	k.beside(0, steps, func() {
		for _, x := range tablesOfAllKinds {
			d.ok(old, west, "table", "apply", writeTable(t, x.name, x.file))
		}
		d.writeAll(old, east, "first")
		d.writeAll(old, west, "second")
	})

	k.opensWhole(old, now, 1, steps)

	// One region goes back to the release, and a node of the other one.
	restart := func(build string) {
		d.exchange(build)
		for i := range 3 {
			d.restart(west, i)
			if i == 0 {
				d.restart(east, i)
			}
			d.writeAll(now, east, fmt.Sprint("mixed", i))
			d.writeAll(old, west, fmt.Sprint("mixed", i))
		}
		d.sameChains(east, west)
	}
	k.beside(1, steps, func() { restart(old) })
	k.beside(2, steps, func() { restart(now) })

	if in, said := d.inForce(now, east); in != 1 {
		t.Errorf("a deployment that began with the release is raised without being told: %s", said)
	}
	k.beside(3, steps, func() {
		d.ok(old, east, "upgrade", "--to", "2")
		await(t, settleWithin, "the other region to follow", func() (bool, string) {
			in, said := d.inForce(now, west)
			return in == 2, said
		})
		d.writeAll(old, west, "raised")
		d.writeAll(now, east, "raised")
	})
	k.check()
	k.checkOutputs() // in both regions: with a witness, the second takes over whenever the first is slow to start
	for _, list := range k.versions()[loads[0].job] {
		for i, v := range list {
			if slices.ContainsFunc(list[:i], func(o version) bool { return o.epoch == v.epoch && o.value == v.value }) {
				t.Errorf("epoch %d sent %s twice", v.epoch, v.value)
			}
		}
	}
	d.sameChains(east, west)
	await(t, settleWithin, "the regions to say the same of their tables", func() (bool, string) {
		a, b := d.says(now, east), d.says(old, west)
		return a == b && strings.Contains(a, "raised"), a + "\n" + b
	})
}
