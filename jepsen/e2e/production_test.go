package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// terminal is a bash that keeps its variables from one block of a page to the next.
type terminal struct {
	t        *testing.T
	dir, bin string
	env      []string
	before   string // what has set variables so far
	page     map[string]string
	left     map[string]bool // sections with commands that were not run
}

func newTerminal(t *testing.T, page string) *terminal {
	x := &terminal{t: t, dir: t.TempDir(), bin: t.TempDir(), page: sections(t, page), left: map[string]bool{}}
	if err := os.Symlink(binary(t), filepath.Join(x.bin, "watershed")); err != nil {
		t.Fatal(err)
	}
	path := strings.Join(slices.DeleteFunc([]string{x.bin, os.Getenv(prometheusEnv), os.Getenv("PATH")}, func(s string) bool { return s == "" }), ":")
	x.env = append(environment(), "PATH="+path, "no_proxy=*")
	for title := range x.page {
		if len(x.blocks(title)) > 0 {
			x.left[title] = true
		}
	}
	t.Cleanup(func() {
		if len(x.left) > 0 && !t.Failed() && !t.Skipped() {
			t.Errorf("%s: nobody has run %v", page, x.left)
		}
	})
	return x
}

// blocks returns the commands of a section, which then counts as run.
func (x *terminal) blocks(title string) (list []string) {
	delete(x.left, title)
	for _, found := range shellBlock.FindAllStringSubmatch(x.page[title], -1) {
		list = append(list, found[1])
	}
	return list
}

func (x *terminal) command(ctx context.Context, block string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", x.before+block)
	cmd.Dir, cmd.Env, cmd.WaitDelay = x.dir, x.env, time.Second
	return cmd
}

func (x *terminal) try(block string) (string, error) {
	ctx, cancel := context.WithTimeout(x.t.Context(), 10*time.Minute)
	defer cancel()
	out, err := x.command(ctx, block).CombinedOutput()
	return string(out), err
}

// run runs blocks that must succeed, and returns what they printed.
func (x *terminal) run(blocks ...string) (said string) {
	x.t.Helper()
	for _, block := range blocks {
		out, err := x.try(block)
		if err != nil {
			x.t.Fatalf("%s: %v\n%s", block, err, out)
		}
		said += out
		for line := range strings.Lines(block) {
			if strings.HasPrefix(line, "export ") {
				x.before += line
			}
		}
	}
	return said
}

// refuses runs a command that must fail with a text.
func (x *terminal) refuses(command, text string) {
	x.t.Helper()
	if out, err := x.try(command); err == nil || !strings.Contains(out, text) {
		x.t.Errorf("%s: %v: %s; want %q", command, err, out, text)
	}
}

// program puts a script into the path.
func (x *terminal) program(name, script string) {
	if err := os.WriteFile(filepath.Join(x.bin, name), []byte("#!/usr/bin/env bash\nset -eu\n"+script+"\n"), 0o700); err != nil {
		x.t.Fatal(err)
	}
}

// beside runs a block until the test ends, and returns what it says.
func (x *terminal) beside(block string) *child.Tail {
	cmd, said := x.command(context.Background(), block), new(child.Tail)
	cmd.Stdout, cmd.Stderr = said, said
	p, err := child.Start(cmd)
	if err != nil {
		x.t.Fatal(err)
	}
	x.t.Cleanup(func() {
		if p.Kill(); x.t.Failed() {
			x.t.Logf("%s:\n%s", block, said)
		}
	})
	return said
}

var yamlExample = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// describe writes the example of a section as rides.yaml, with fewer shards, a lease that outlasts a busy machine's pauses, and with
// what stands for its hosts.
func (x *terminal) describe(title string, ours *strings.Replacer) {
	text := "shards: 3\nownership: {lease: 2s}\n" + ours.Replace(yamlExample.FindStringSubmatch(x.page[title])[1])
	if strings.Contains(strings.ReplaceAll(text, "registry.example.org", ""), "example.org") {
		x.t.Fatalf("nothing stands for a host in:\n%s", text)
	}
	noError(x.t, os.WriteFile(filepath.Join(x.dir, "rides.yaml"), []byte(text), 0o600))
	deploy, err := filepath.Abs("../../deploy")
	noError(x.t, err)
	noError(x.t, os.Symlink(deploy, filepath.Join(x.dir, "deploy")))
}

// edit changes rides.yaml.
func (x *terminal) edit(from, to string) {
	x.t.Helper()
	name := filepath.Join(x.dir, "rides.yaml")
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), from) {
		x.t.Fatalf("rides.yaml lacks %q: %v", from, err)
	}
	noError(x.t, os.WriteFile(name, []byte(strings.Replace(string(text), from, to, 1)), 0o600))
}

// eventually repeats a block until it succeeds and prints a text.
func (x *terminal) eventually(block, text string) {
	x.t.Helper()
	await(x.t, settleWithin, block+" to say "+text, func() (bool, string) {
		said, err := x.try(block)
		done := err == nil && strings.Contains(said, text)
		if !done {
			pause(x.t.Context(), 500*time.Millisecond)
		}
		return done, said
	})
}

// firstDayKafka returns the brokers of a region, where the production page's users log in, and a client that may do everything. With real
// Kafka, us-east has a broker that enforces ACLs, and Kafka's own tool grants them.
func firstDayKafka(x *terminal, region string) (brokers string, admin *kgo.Client) {
	t := x.t
	options := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(minAge)}
	available, why := kafka.Available()
	if region == east && kafka.Asked() && available {
		b, err := kafka.Start(t.Context(), kafka.Options{DataDir: t.TempDir(), Users: map[string]string{"watershed": region, "mirror": "mirror"}})
		noError(t, err)
		t.Cleanup(b.Kill)
		tools, err := filepath.Abs("../kafka/kafka.sh")
		noError(t, err)
		x.program("kafka-acls.sh", fmt.Sprintf(`[ "$2" != %s ] || exec bash %q tool AclCommand "$1" %s "${@:3}"`, b.LoginAddr(), tools, b.Addr()))
		brokers = b.LoginAddr()
		options = append(options, kgo.SeedBrokers(b.Addr()))
	} else {
		if region == east && kafka.Asked() {
			leftout.Note(t, "Kafka's ACLs", why)
		} else if region == east {
			t.Logf("NOT TESTED WITH KAFKA'S ACLS: that needs %s=1, Java and Maven", kafka.FlagEnv)
		}
		fake, _ := brokerWith(t, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "watershed", region), kfake.Superuser("PLAIN", "mirror", "mirror"))
		brokers = fake.ListenAddrs()[0]
		options = append(options, kgo.SeedBrokers(brokers), kgo.SASL(plain.Auth{User: "watershed", Pass: region}.AsMechanism()))
	}
	admin, err := kgo.NewClient(options...)
	noError(t, err)
	t.Cleanup(admin.Close)
	createTopic(t, admin, "requests", 4)
	createTopic(t, admin, "requests-per-city", 4)
	return brokers, admin
}

// receives waits for a record of a topic that has a text.
func receives(t *testing.T, cl *kgo.Client, topic, text string) {
	t.Helper()
	cl.AddConsumeTopics(topic)
	defer cl.PurgeTopicsFromConsuming(topic)
	await(t, settleWithin, text+" in "+topic, func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		cl.ForceMetadataRefresh()
		records := cl.PollFetches(ctx).Records()
		return slices.ContainsFunc(records, func(r *kgo.Record) bool { return strings.Contains(string(r.Value), text) }), fmt.Sprint(len(records), " others")
	})
}

// This test runs docs/operations/production.md, and then changes.md. Its brokers have SASL PLAIN without TLS.
func TestTheProductionPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, "operations/production.md")
	m := newMachines(x)
	x.program("kafka-acls.sh", "")
	usBrokers, us := firstDayKafka(x, east)
	euBrokers, eu := firstDayKafka(x, west)
	_, bucket := s3.Serve(t)
	prometheus := freeAddress(t)
	pairs := []string{"  tls: {}\n", "", "scram-sha-512", "plain", "kafka.us.example.org:9093", usBrokers, "kafka.eu.example.org:9093", euBrokers,
		"s3://rides-us/checkpoints?region=us-east-1", bucket.Place("us"), "s3://rides-eu/checkpoints?region=eu-west-1", bucket.Place("eu"),
		"127.0.0.1:9090", prometheus}
	processes := 11
	if !*allOfInit { // on a busy machine so many nodes keep taking each other for dead
		pairs = append(pairs, ", us2.example.org, us3.example.org", "", ", eu2.example.org, eu3.example.org", "")
		processes = 5
	}
	for i, name := range strings.Fields("us1 us2 us3 eu1 eu2 eu3 tie1") {
		pairs = append(pairs, name+".example.org", m.host(i+1))
	}
	ours := strings.NewReplacer(pairs...)
	x.describe("Describe the deployment", ours)
	x.run("touch admin.properties; mkdir secrets; for name in us-east eu-west mirror; do echo $name > secrets/$name; done")

	five := x.blocks("Five commands")[0]
	if said := x.run(five); strings.Count(five, "\n") != 5 || !strings.Contains(said, `"drill":"planned-flip"`) {
		t.Errorf("%s%s", five, said)
	}
	for _, cl := range []*kgo.Client{us, eu} {
		await(t, settleWithin, "the drill's topics and their copies to be gone", func() (bool, string) {
			topics, err := kadm.NewClient(cl).ListTopics(t.Context())
			names := strings.Join(topics.Names(), " ")
			return err == nil && !strings.Contains(names, "drill-"), names
		})
	}
	x.before = "source rides/env\n"
	x.eventually("watershed job defaults --output table", "partial=auto")

	next := newTerminal(t, "operations/changes.md")
	job := next.blocks("A job")
	x.run(job[0])
	minute := time.Now().Truncate(time.Minute).Add(-5 * time.Minute)
	for _, cl := range []*kgo.Client{us, eu} {
		for i := range 8 {
			value := fmt.Appendf(nil, `{"ts":%d,"city":"Oslo"}`, minute.Add(time.Duration(i/4)*4*time.Minute).UnixMilli())
			noError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "requests", Partition: int32(i % 4), Value: value}).FirstErr())
		}
	}
	await(t, settleWithin, "both windows in both regions", func() (bool, string) {
		said, _ := x.try(ours.Replace(job[1]))
		return strings.Count(said, `"requests":8`) == 4, said
	})
	receives(t, us, "requests-per-city", `"requests":8`)

	alerts := ours.Replace(next.blocks("Alerts")[0])
	if _, err := x.try("command -v prometheus"); err != nil {
		leftout.Note(t, "Prometheus", "it is not installed")
	} else {
		x.beside(strings.Replace(alerts, "\nprometheus ", "\nexec prometheus --storage.tsdb.path=metrics ", 1))
		(&monitoring{t, prometheus}).finds("all nodes and mirrors", fmt.Sprint(`count(watershed_tls_mode{mode="require"}) == `, processes))
	}

	x.run(next.blocks("Tokens")...)
	x.edit("regions:", fmt.Sprintf("targets: {files: [{name: lake, url: %q}]}\nregions:", bucket.Place("lake")))
	if said := x.run(next.blocks("Any change")...); m.restarts() != 0 || !strings.Contains(said, "- name: lake") {
		t.Errorf("a new target has taken %d restarts: %s", m.restarts(), said)
	}
	x.run(`sed "s/VIEW requests/VIEW kept/; s/FROM requests WITH .*/FROM kept WITH (files.target = 'lake');/" requests.sql > kept.sql`)
	x.eventually("WATERSHED_ACCESS=ana watershed job apply kept.sql", "kept")
	await(t, settleWithin, "a node's audit line", func() (bool, string) { // it comes through a pipe
		return strings.Contains(m.logs(), "audit: who=ana role=operator"), ""
	})
	receives(t, us, "eu-west.requests", "Oslo")
	receives(t, eu, "us-east.requests", "Oslo")
	x.eventually(`watershed region ready | grep -c '"obstacles":\[\]'`, "2")

	x.run("watershed init rides.yaml --out other") // as if the folder were lost
	x.refuses("other/install.sh us-east-1", "FAILED  node us-east-1")
	x.run("cmp rides/ca.crt " + m.root(m.host(1)) + "/etc/watershed/tls/ca.crt")
	x.refuses("WATERSHED_ACCESS= watershed topology", "the node requires TLS: set WATERSHED_ACCESS")
	x.refuses("WATERSHED_ACCESS=rides/prometheus watershed job delete requests", "prometheus has the role monitor; JobService/Delete needs editor")
	err := filepath.WalkDir(m.root(m.host(1))+"/var/lib/watershed", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // the node has just deleted it
		}
		if info, err := d.Info(); err == nil && info.Mode().Perm()&0o077 != 0 {
			return errors.New(path + " is " + info.Mode().String())
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// This test runs the commands of docs/operations/security.md, and has a node that runs meanwhile use what they make.
func TestTheSecurityPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, "operations/security.md")
	x.run(x.blocks("Certificates")...)
	x.run(x.blocks("Tokens")...)
	fake, _ := broker(t, "")
	grpc := freeAddress(t)
	x.run(fmt.Sprintf(`export WATERSHED_ACCESS=ana WATERSHED_ENDPOINT=%s
cat > node.yaml <<END
{deployment: rides, region: us-east, node: us-east-1, data: data, shards: 1, regions: [{name: us-east, member: 1}], kafka: {brokers: [%q]},
 nodes: [{id: us-east-1, raft: %q, grpc: %[1]q, http: %[4]q}], access: {tokens: tokens.yaml},
 tls: {mode: require, ca: us-east-1/tls/ca.crt, cert: us-east-1/tls/tls.crt, key: us-east-1/tls/tls.key}}
END
printf 'name: visits\ntype: counter\n' > visits.yaml
`, grpc, fake.ListenAddrs()[0], freeAddress(t), freeAddress(t)))
	log := x.beside("exec watershed node --config node.yaml")
	logged := func(n int, text string) {
		t.Helper()
		await(t, settleWithin, text, func() (bool, string) { return strings.Count(log.String(), text) >= n, log.String() })
	}
	x.run("watershed table apply visits.yaml --timeout 2m", "WATERSHED_ACCESS=billing watershed table incr visits home 1")
	logged(1, `method=TableService/Apply what="file_name=visits.yaml file=(27 bytes)" outcome=OK name=visits`)
	x.refuses("WATERSHED_ACCESS=billing watershed table drop visits", "writer/billing has the role writer; TableService/Drop needs editor")
	x.refuses("WATERSHED_ACCESS=authority watershed table list", "has neither token nor tls.crt")
	x.refuses("watershed cert authority --out authority", "in a directory of its own")
	x.refuses("watershed token revoke bo --tokens tokens.yaml", "has no token with that name")

	if _, err := x.try("script -qec true /dev/null"); err != nil {
		leftout.Note(t, "a terminal", "util-linux's script is not installed")
	} else {
		x.refuses("echo yes | script -qec 'watershed table drop visits' /dev/null", "not confirmed: nothing was done")
		if said := x.run("watershed table show visits", "echo rides | script -qec 'watershed table drop visits' /dev/null"); !strings.Contains(said, "The deployment is rides") {
			t.Error(said)
		}
		x.refuses("watershed table show visits", "visits")
		x.run("watershed table apply visits.yaml", "script -qec 'watershed table drop visits --yes' /dev/null")
	}

	for i, block := range x.blocks("A new authority") {
		x.run(block)
		logged(i+1, "new TLS files are in force")
	}
	x.refuses("watershed table list --timeout 2s", "no TLS with "+grpc+`: the certificate "spiffe://watershed.local/watershed/rides/us-east/node/us-east-1" is signed by`)
	x.run("cp authority-2/ca.crt ana/", "watershed table apply visits.yaml", "watershed table drop visits") // a script is not asked
}
