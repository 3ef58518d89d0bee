package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// acknowledged writes new keys to a table all the time. Unlike records, a region can't read those again from anywhere.
type acknowledged struct {
	t     *testing.T
	table string
	stop  func()

	mu   sync.Mutex
	keys []string
}

func writeKeys(t *testing.T, table, endpoint string) *acknowledged {
	c, err := client.New([]string{endpoint})
	noError(t, err)
	_, err = c.ApplyTable(t.Context(), table+".yaml", []byte("{name: "+table+", type: counter}"))
	noError(t, err)
	a := &acknowledged{t: t, table: table}
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Sprint(w, "-", i)
				if c.Table(table).Increment(ctx, key, 1) == nil {
					a.mu.Lock()
					a.keys = append(a.keys, key)
					a.mu.Unlock()
				}
				pause(ctx, 20*time.Millisecond)
			}
		})
	}
	a.stop = func() { cancel(); writers.Wait() }
	t.Cleanup(func() { a.stop(); c.Close() })
	return a
}

func (a *acknowledged) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.keys)
}

func (a *acknowledged) goesOn() {
	a.t.Helper()
	before := a.count()
	await(a.t, settleWithin, "more writes", func() (bool, string) { return a.count() > before+40, fmt.Sprint(a.count()-before, " were made") })
}

// check stops the writes, and waits until some nodes have counted each acknowledged one once.
func (a *acknowledged) check(nodes ...string) {
	a.t.Helper()
	a.stop()
	c, err := client.New(nodes)
	noError(a.t, err)
	defer c.Close()
	await(a.t, settleWithin, "all acknowledged writes to "+a.table, func() (bool, string) {
		counts := map[string]int64{}
		err := c.Table(a.table).Scan(a.t.Context(), "", 0, func(v *watershedv1.TableValue) error {
			counts[v.GetKey().GetText()] = v.GetCount().GetInt()
			return nil
		})
		if err != nil {
			return false, err.Error()
		}
		if wrong := lists.Filter(a.keys, func(key string) bool { return counts[key] != 1 }); len(wrong) > 0 {
			return false, fmt.Sprintf("%d of %d keys are wrong at %v, such as %s, which is %d", len(wrong), len(a.keys), nodes, wrong[0], counts[wrong[0]])
		}
		return true, ""
	})
}

func TestAPilotGrowsToFiveReplicasAlthoughNodesDie(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, _ := broker(t, "")
	c := found(t, kafka.ListenAddrs()[0], 4, "", "")
	m1 := c.nodes[0]
	flow, file := newFlow(t, kafka.ListenAddrs()[0], 1), strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	c.apply(east, writeJob(t, file))
	writes := writeKeys(t, "keys", m1.GRPC)
	goesOn := func() { t.Helper(); flow.goesOn(); writes.goesOn() }
	replicate := func(args ...string) result {
		return watershed(t, nil, slices.Concat([]string{"region", "replicate"}, args, c.endpoint(east))...)
	}
	completes := func(n int) {
		t.Helper()
		r := replicate(fmt.Sprint(n), "--wait", "--timeout", settleWithin.String(), "--output", "table")
		if want := fmt.Sprintf("4 of 4 shards have %d replicas", n); r.status != 0 || !strings.Contains(string(r.stdout), want) {
			t.Fatalf("status %d: %s%s", r.status, r.stdout, r.stderr)
		}
	}
	goesOn()
	replicate("3").refused(t, 1, "3 replicas need as many active nodes, and there are 1")

	// A new node dies while the first replicas are copied, and then the one that carries out the plan.
	m2, m3 := c.add(), c.add()
	c.carried(m1, m2, m3)
	must(t, "region", "replicate", "3", "--endpoint", m1.GRPC)
	m3.crash()
	c.leads(0).crash()
	completes(3)
	goesOn()

	// From three on, the region serves while a node is dead, and says whom it waits for.
	m4, m5 := c.add(), c.add()
	c.carried(c.nodes...)
	m5.Kill()
	c.talkTo(m1, m2, m3, m4)
	must(t, "region", "replicate", "5", "--endpoint", m1.GRPC)
	goesOn()
	m5.run()
	m4.crash()
	completes(5)
	replicate("3").refused(t, 1, "can't be lowered")
	goesOn()

	// Two nodes are lost, among them the one that had everything at first.
	m1.Kill()
	m2.Kill()
	flow.goesOn()
	writes.check(m3.GRPC, m4.GRPC, m5.GRPC)
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", flow.end(file))
}

// The region that grows owns the shards: it writes the sink, and the other region replicates from whichever of its nodes leads.
func TestOneOfTwoRegionsGrowsToThreeReplicasUnderLoad(t *testing.T) {
	t.Parallel()
	binary(t)
	usKafka, _ := broker(t, "")
	euKafka, _ := broker(t, "")
	all := newCluster(t, 4)
	us, eu := all.addRegion(east, 0, usKafka.ListenAddrs()...), all.addRegion(west, 1, euKafka.ListenAddrs()...)
	m1, far := us.addNode("m1"), eu.nodes[0]
	eu.run()
	us.start()
	eu.start()
	flow, farFlow := newFlow(t, usKafka.ListenAddrs()[0], 1), newFlowIn(t, west, euKafka.ListenAddrs()[0], 2)
	file := strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	us.apply(east, writeJob(t, file))
	writes, farWrites := writeKeys(t, "near", m1.GRPC), writeKeys(t, "far", far.GRPC)
	goesOn := func() { t.Helper(); flow.goesOn(); writes.goesOn(); farWrites.goesOn() }
	goesOn()

	// The first node dies while the replicas are copied.
	m2, m3 := us.add(), us.add()
	us.carried(m1, m2, m3)
	goesOn()
	must(t, "region", "replicate", "3", "--endpoint", m1.GRPC)
	m1.crash()
	must(t, "region", "replicate", "3", "--wait", "--timeout", settleWithin.String(), "--endpoint", m2.GRPC)
	for shard, voters := range us.voters() {
		if !slices.Equal(voters, []string{"m1", "m2", "m3"}) {
			t.Fatalf("the voters of shard %d are %v", shard, voters)
		}
	}
	goesOn()

	// The other region's configuration lists only the first node, which is now lost. It has to learn of the new nodes by itself.
	await(t, settleWithin, west+" to know the new nodes", func() (bool, string) {
		known, err := os.ReadFile(filepath.Join(far.Data, "addresses.json"))
		return strings.Contains(string(known), m2.GRPC) && strings.Contains(string(known), m3.GRPC), fmt.Sprint(string(known), err)
	})
	m1.lose()
	flow.goesOn()
	farWrites.goesOn()

	want := flow.end(file, farFlow)
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", want)
	if rows := farFlow.committed(); len(rows) > 0 {
		t.Errorf("%s owns no shard, and its topic has %d rows", west, len(rows))
	}
	for _, n := range []*node{m2, far} {
		awaitOraclesRows(t, n.GRPC, want)
		writes.check(n.GRPC)
		farWrites.check(n.GRPC)
	}
}

func TestAPilotOnMachinesGrowsThroughInit(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, "operations/grow.md")
	install := x.blocks("On machines")[0]
	clear(x.left) // several tests share the page
	m := newMachines(x)
	kafka, _ := broker(t, "")
	more := ", " + m.host(2) + ", " + m.host(3) + "]\n    replication: 3"
	x.describe("On machines", strings.NewReplacer("kafka.us.example.org:9092", kafka.ListenAddrs()[0],
		"us1.example.org", m.host(1), "us2.example.org", m.host(2), "us3.example.org", m.host(3)))
	const pilot = "]\n    replication: 1"
	x.edit(more, pilot)
	x.run(install)
	x.before = "source rides/env\n"
	x.run("grep -E '^memory: [0-9]+MiB # half' " + m.root(m.host(1)) + "/etc/watershed/node.yaml")
	flow, file := newFlow(t, kafka.ListenAddrs()[0], 1), strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	x.run("watershed job apply " + writeJob(t, file))
	flow.goesOn()

	// The first node keeps running until there are nodes for its replicas, whichever nodes are named.
	x.edit(pilot, more)
	if said := x.run("watershed init rides.yaml; rides/install.sh us-east-2"); !strings.Contains(said, "us-east may not have 3 replicas yet") {
		t.Errorf("nothing says that the replicas were not added:\n%s", said)
	}
	x.refuses("PATIENCE=2 rides/install.sh us-east-1", "does not have 3 replicas yet, so us-east-1 was not restarted")
	said := x.run("rides/install.sh us-east-1 us-east-2 us-east-3")
	if _, after, _ := strings.Cut(said, "3 of 3 shards have 3 replicas"); m.restarts() != 1 || !strings.Contains(after, "us-east-1: started watershed") {
		t.Errorf("the first node is to restart when the others can stand in for it:\n%s", said)
	}
	flow.goesOn()

	x.run("ssh "+m.host(1)+" systemctl stop watershed", "rm -r "+m.root(m.host(1))+"/var/lib/watershed")
	flow.goesOn()
	x.run(install)
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", flow.end(file))
}

// No node is ready before the restore, so the installer must not wait for replicas then.
func TestAPilotOnMachinesIsRestoredWithThreeReplicas(t *testing.T) {
	t.Parallel()
	x := newTerminal(t, "operations/grow.md")
	install := x.blocks("On machines")[0]
	clear(x.left)
	m := newMachines(x)
	kafka, _ := broker(t, "")
	_, bucket := s3.Serve(t)
	x.run(fmt.Sprintf(`cat > rides.yaml <<END
deployment: rides
shards: 2
regions:
  - {name: us-east, hosts: [%s], kafka: {brokers: [%q]}, checkpoints: {url: %q}}
END`, m.host(1), kafka.ListenAddrs()[0], bucket.Place("us")), install)
	x.before = "source rides/env\n"
	x.run("watershed table apply "+writeTable(t, "visits", "type: counter\n"), "watershed table incr visits home 7", "watershed checkpoint now")

	loseDisk := func(host string) {
		x.run("ssh "+host+" systemctl stop watershed", "rm -rf "+m.root(host)+"/var/lib/watershed/*")
	}

	// The operator first tries more hosts, while the pilot runs with an empty disk.
	loseDisk(m.host(1))
	x.run("ssh " + m.host(1) + " systemctl restart watershed")
	x.eventually("curl --silent http://"+m.host(1)+":7402/readyz", "the node holds nothing")
	x.edit("], kafka:", ", "+m.host(2)+", "+m.host(3)+"], replication: 3, kafka:")
	x.refuses("watershed init rides.yaml; PATIENCE=5 rides/install.sh", "us-east-1: has no data, so its restart does not wait")

	for n := 1; n <= 3; n++ {
		loseDisk(m.host(n))
	}
	x.edit("checkpoints: {", "member: 2, checkpoints: {restore: latest, ")
	if said := x.run(install); !strings.Contains(said, "2 of 2 shards have 3 replicas") {
		t.Errorf("the installer does not confirm the replicas:\n%s", said)
	}
	if got := x.run("watershed table get visits home"); got != "7\n" {
		t.Errorf("the restored counter is %q, want 7", got)
	}
}

func TestTheChartGrowsFromOnePodToThreeReplicas(t *testing.T) {
	if !*allOfKubernetes {
		t.Skip("it needs -kubernetes.all")
	}
	t.Parallel()
	x := newChartDesk(t, "watershed")
	kafka, _ := broker(t, "")
	x.describe("Install with Helm", strings.NewReplacer("kafka.us.example.org:9092", kafka.ListenAddrs()[0], "{nodes: 3}", "{nodes: 1}\n    replication: 1"))
	x.edit("helm: {", "helm: {minReadySeconds: 0, preStopSeconds: 1, ")
	// This is what a GitOps tool does: the chart sees no cluster, and Helm runs no hook.
	sync := strings.TrimSpace(strings.NewReplacer("upgrade --install", "template --namespace watershed", " --create-namespace", "").Replace(x.install)) + " | kubectl apply --filename -"
	x.run(sync, x.settle)
	x.available(1)
	flow, file := newFlow(t, kafka.ListenAddrs()[0], 1), strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	x.run("kubectl exec watershed-0 -- watershed job apply --timeout 1m " + writeJob(t, file))
	flow.goesOn()

	x.edit("{nodes: 1}\n    replication: 1", "{nodes: 3}\n    replication: 3")
	x.run(sync, x.settle)
	x.available(3)
	flow.goesOn()

	x.run("kubectl delete pvc data-watershed-0 --wait=false", "kubectl delete pod watershed-0")
	flow.goesOn()
	x.run("kubectl wait pod watershed-0 --for create --timeout 2m", "kubectl wait pod watershed-0 --for condition=Ready --timeout 2m")
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", flow.end(file))
}
