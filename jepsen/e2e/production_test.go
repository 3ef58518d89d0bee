package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/kafka"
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

// firstDayKafka returns the variables of docs/operations/production.md that tell of Kafka, and clients that may do everything. With real Kafka,
// us-east has a broker that enforces ACLs, and Kafka's own tools set it up.
func firstDayKafka(x *terminal) (variables string, clients map[string]*kgo.Client) {
	t := x.t
	clients, sections := map[string]*kgo.Client{}, map[string]string{}
	admins := ""
	for _, region := range []string{east, west} {
		if ok, _ := kafka.Available(); region == west || !ok || !kafka.Asked() {
			fake, cl := broker(t, "")
			createTopic(t, cl, "requests", 4)
			createTopic(t, cl, "requests-per-city", 4)
			clients[region], sections[region] = cl, fmt.Sprintf(`{brokers: ["%s"]}`, fake.ListenAddrs()[0])
			continue
		}
		b, err := kafka.Start(t.Context(), kafka.Options{DataDir: t.TempDir(), Users: map[string]string{"watershed": "secret"}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Kill)
		if clients[region], err = kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner())); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(clients[region].Close)
		sections[region] = fmt.Sprintf(`{brokers: ["%s"], sasl: {mechanism: plain, user: watershed, password: "file:/etc/watershed/kafka-password"}}`, b.LoginAddr())
		admins = b.Addr()
	}
	if admins == "" && kafka.Asked() {
		leftout.Note(t, "Kafka's ACLs", "Java or Maven is not installed")
	} else if admins == "" {
		t.Logf("NOT TESTED WITH KAFKA'S ACLS: that needs %s=1, Java and Maven", kafka.FlagEnv)
	}
	for name, class := range map[string]string{"kafka-topics.sh": "TopicCommand", "kafka-acls.sh": "AclCommand"} {
		x.program(name, `exec bash "$release/jepsen/kafka/kafka.sh" tool `+class+` "$@"`)
	}
	return fmt.Sprintf("us_kafka='%s'\neu_kafka='%s'\nkafka_admins=(%s)\nkafka_password=password\nprintf secret > password\n", sections[east], sections[west], admins), clients
}

// firstDayHosts returns six loopback addresses whose ports are free.
func firstDayHosts(t *testing.T) (hosts []string) {
	for i := range 6 {
		host := fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()%254, 200+os.Getpid()/254%50, i+1)
		for _, port := range []string{"7400", "7401", "7402"} {
			l, err := net.Listen("tcp", net.JoinHostPort(host, port))
			if err != nil {
				leftout.Skip(t, "the production page", err)
			}
			l.Close()
		}
		hosts = append(hosts, host)
	}
	return hosts
}

// This test runs docs/operations/production.md. Each machine is a folder and a loopback address.
func TestTheProductionPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, "operations/production.md")
	if _, err := exec.LookPath("curl"); err != nil {
		leftout.Skip(t, "the production page", err)
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	hosts, prometheus := firstDayHosts(t), freeAddress(t)
	variables, kafkas := firstDayKafka(x)
	x.before = x.blocks("Say what is yours")[0] + variables +
		fmt.Sprintf("us=(%s)\neu=(%s)\nexport release=%q\nprometheus=%s\n", strings.Join(hosts[:3], " "), strings.Join(hosts[3:], " "), root, prometheus)
	x.program("ssh", `mkdir -p "$1/etc"; tar -C "$1/etc" -x; sed -i "s|/etc/watershed|$PWD/$1/etc|g; s|/var/lib/watershed|$PWD/$1/data|" "$1/etc/node.yaml"`)
	x.run(x.blocks("Kafka")...)
	x.run(x.blocks("An authority, and who may call")...)
	nodes := x.blocks("The nodes")
	x.run(nodes[0])
	var logs []*child.Tail
	for _, host := range hosts {
		logs = append(logs, x.beside("exec watershed node --config "+host+"/etc/node.yaml"))
	}
	if said := x.run(nodes[1:]...); !strings.Contains(said, "eu-west-3") {
		t.Errorf("the topology: %s", said)
	}

	job := x.blocks("A job")
	x.run(job[0])
	minute := time.Now().Truncate(time.Minute).Add(-5 * time.Minute)
	for _, cl := range kafkas {
		for i := range 8 {
			value := fmt.Appendf(nil, `{"ts":%d,"city":"Oslo"}`, minute.Add(time.Duration(i/4)*4*time.Minute).UnixMilli())
			if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "requests", Partition: int32(i % 4), Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	await(t, settleWithin, "both windows in both regions", func() (bool, string) {
		said, _ := x.try(job[1])
		return strings.Count(said, `"requests":8`) == 4, said
	})
	kafkas[east].AddConsumeTopics("requests-per-city")
	await(t, settleWithin, "a row in the Kafka of "+east, func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		rows := kafkas[east].PollFetches(ctx).Records()
		return len(rows) > 0 && strings.Contains(string(rows[0].Value), `"requests":8`), fmt.Sprint(len(rows), " rows")
	})

	alerts := x.blocks("Alerts")[0]
	if _, err := x.try("command -v prometheus promtool | wc -l | grep 2"); err != nil {
		leftout.Note(t, "Prometheus", "it is not installed")
	} else {
		x.beside(strings.Replace(strings.TrimSuffix(alerts, "&\n"), "\nprometheus ", "\nexec prometheus ", 1))
		(&monitoring{t, prometheus}).finds("all nodes", `count(watershed_tls_mode{mode="require"}) == 6`)
	}

	if said := x.run(x.blocks("A planned flip")...); strings.Count(said, `"region":"eu-west","owner":"eu-west"`) != 8 {
		t.Errorf("the flip: %s", said)
	}
	if !slices.ContainsFunc(logs, func(l *child.Tail) bool { return strings.Contains(l.String(), "audit: who=ana role=operator") }) {
		t.Error("no node has an audit line")
	}
	x.refuses("WATERSHED_ACCESS= watershed topology", "the node takes TLS: set WATERSHED_ACCESS")
	x.refuses("WATERSHED_ACCESS=monitor watershed job delete requests", "prometheus has the role monitor; JobService/Delete needs editor")
	err = filepath.WalkDir(filepath.Join(x.dir, hosts[0], "data"), func(path string, d fs.DirEntry, err error) error {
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
	x.refuses("watershed cert authority --out authority", "a new authority needs a folder of its own")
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
