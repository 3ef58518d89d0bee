package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/s3"
)

const awaitsFounding = "run `watershed region found`"

// counting adds 1 to a counter in the first pod, again and again. The function that it returns ends that, and checks in some pods that the counter
// has every write.
func (s *statefulSet) counting() (whole func(in ...*pod)) {
	s.t.Helper()
	first := s.pods[0]
	s.must(first, "table", "apply", writeTable(s.t, "visits", "type: counter\n"))
	enough, failed, written := make(chan struct{}), make(chan string, 1), 0
	go func() {
		defer close(failed)
		for {
			if r := s.exec(first, "table", "incr", "visits", "home", "1", "--timeout", "1m"); r.status != 0 {
				failed <- string(r.stderr)
				return
			}
			written++
			select {
			case <-enough:
				return
			case <-s.t.Context().Done():
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	return func(in ...*pod) {
		s.t.Helper()
		close(enough)
		if why, ok := <-failed; ok {
			s.t.Fatalf("write %d has failed: %s", written+1, why)
		}
		for _, p := range in {
			if said := s.must(p, "table", "get", "visits", "home"); said != fmt.Sprintln(written) {
				s.t.Errorf("after %d writes %s has %s", written, p.name, said)
			}
		}
	}
}

// shows waits until the topology has something of a node.
func (s *statefulSet) shows(p *pod, field string) {
	s.t.Helper()
	has := regexp.MustCompile(fmt.Sprintf(`"id":%q[^}]*%s`, p.name, regexp.QuoteMeta(field)))
	await(s.t, settleWithin, p.name+" to have "+field, func() (bool, string) {
		said := s.must(s.pods[0], "topology")
		return has.MatchString(said), said
	})
}

// oneRegion is the chart's example, with fewer shards.
func oneRegion(t *testing.T) *statefulSet {
	t.Helper()
	kafka, _ := broker(t, "")
	return newStatefulSet(t, east, t.TempDir(), map[string]string{"kafka.example.org:9092": kafka.ListenAddrs()[0], "shards: 8": "shards: 3"})
}

// docs/operations/kubernetes.md, under writes.
func TestAStatefulSetIsInstalledScaledAndUpdatedUnderWrites(t *testing.T) {
	t.Parallel()
	s := oneRegion(t)
	p := s.pods
	p[1].zone = "" // as before Kubernetes 1.35
	install := s.podProcedure("operations/kubernetes.md", "Without the controller")
	s.start(p[:3]...)
	s.waits(awaitsFounding, p[:3]...)
	if said := install(); !strings.Contains(said, `"already":false`) {
		t.Errorf("region found says %s", said)
	}
	install()
	s.podProcedure("operations/kubernetes.md", "Zones")()
	s.ready(p[:3]...)
	s.shows(p[1], `"zone":"us-east-1b"`)
	s.shows(p[2], `"zone":"zone-2"`)
	watershed(t, nil, "topology", "--endpoint", p[0].ports["7401"]).refused(t, 1, "set WATERSHED_ACCESS")
	shell(t, s.volumes["access"], shellEnvironment(t), "WATERSHED_ACCESS=ana watershed topology --endpoint "+p[0].ports["7401"])
	whole := s.counting()

	s.lose(p[1])
	s.start(p[1])
	s.ready(p[1])

	scale := s.podProcedure("operations/kubernetes.md", "Scale with kubectl")
	s.start(p[3])
	s.ready(p[3])
	scale()
	s.waits("was removed", p[3])
	s.stop(p[3])
	s.lose(p[3])
	s.start(p[3])
	s.waits("was removed", p[3])
	scale()
	s.ready(p[3])
	s.must(p[0], "node", "remove", p[3].name, "--wait") // and once more with the volume that it had
	s.waits("was removed", p[3])
	s.must(p[0], "node", "add", p[3].name, "--wait")
	s.ready(p[3])

	for _, x := range []*pod{p[3], p[2], p[1]} { // an update; the writes go to the first pod
		s.stop(x)
		if !regexp.MustCompile(`(?s)"stopping: .*"stopped"`).MatchString(x.output.String()) {
			t.Errorf("%s does not say that it stops", x.name)
		}
		s.start(x)
		s.ready(x)
	}
	if said := s.must(p[1], "region", "found"); !strings.Contains(said, `"already":true`) {
		t.Errorf("region found says %s", said)
	}
	whole(p...)
}

// docs/runbook.md. Nobody but an operator changes a node's addresses: a process with a copy of its configuration evicts nobody.
func TestOnlyAnOperatorChangesANodesAddresses(t *testing.T) {
	t.Parallel()
	s := oneRegion(t)
	p := s.pods[:3]
	s.start(p...)
	s.must(p[0], "region", "found")
	s.ready(p...)
	s.must(p[0], "table", "apply", writeTable(t, "visits", "type: counter\n"))
	s.must(p[0], "table", "incr", "visits", "home", "5")

	double := s.newPod(p[1].name, "")
	s.start(double)
	s.logs(double, "another process answers at this node's address")
	s.exec(p[0], "node", "add", double.name, "--raft", double.ports["7400"], "--grpc", double.ports["7401"], "--http", double.ports["7402"]).
		refused(t, 1, "To move that node, stop it first")
	if said := double.output.String(); strings.Contains(said, "its vote is taken") {
		t.Errorf("the copy has taken a vote: %s", said)
	}
	s.stop(double)

	s.stop(p[1])
	s.giveAddress(p[1])
	move := readProcedure(t, "runbook.md", "Move a node", map[string]string{
		"E": p[0].ports["7401"], "NODE": p[1].name, "RAFT": p[1].ports["7400"], "GRPC": p[1].ports["7401"], "HTTP": p[1].ports["7402"], "ZONE": "rack-9",
	})
	move.env = append(move.env, s.command(t.Context(), p[0], nil).Env[len(environment()):]...)
	move.must("watershed node add NODE --raft")
	s.start(p[1])
	s.ready(p[1])
	p[2].process.Kill() // from here on nothing is written without the node that has moved
	s.must(p[0], "table", "incr", "visits", "home", "2", "--timeout", "1m")
	await(t, settleWithin, "the new zone", func() (bool, string) {
		move.must("watershed node add NODE --zone") // a node that has just started still announces the zone of its file
		said := s.must(p[0], "topology")
		return strings.Contains(said, `"zone":"rack-9"`), said
	})
	if said := s.must(p[1], "table", "get", "visits", "home"); said != "7\n" {
		t.Errorf("the counter is %s", said)
	}
}

// TestNoPodFoundsARegionThatWasThere, whichever volumes are lost.
func TestNoPodFoundsARegionThatWasThere(t *testing.T) {
	t.Parallel()
	s := oneRegion(t)
	_, proxy := s3.Serve(t)
	s.outside[`#checkpoints: {url: "s3://rides-checkpoints/prod"}`] = fmt.Sprintf("checkpoints: {url: %q}", proxy.Place("pods"))
	p := s.pods[:3]
	s.start(p...)
	s.waits(awaitsFounding, p...)
	s.must(p[0], "region", "found")
	s.ready(p...)
	s.must(p[0], "table", "apply", writeTable(t, "visits", "type: counter\n"))
	s.must(p[0], "table", "incr", "visits", "home", "5")
	s.must(p[0], "checkpoint", "now")

	p[2].process.Kill()
	s.lose(p[:2]...)
	s.start(p[:2]...)
	s.exec(p[0], "region", "found", "--timeout", "3s").refused(t, 1, "no response from", "watershed-2")
	s.lose(p[2])
	s.start(p[2])
	s.exec(p[0], "region", "found").refused(t, 1, "region us-east has existed before as member 1", "its checkpoints")
	s.waits(awaitsFounding, p...)

	s.lose(p...)
	s.outside["member: 1"] = "member: 2"
	s.config = strings.Replace(s.config, `#checkpoints: {url: "s3://rides-checkpoints/prod"}`,
		fmt.Sprintf("checkpoints: {url: %q, restore: latest, alone: true}", proxy.Place("pods")), 1)
	s.start(s.pods...) // one more than before
	s.ready(s.pods...)
	if said := s.must(s.pods[3], "table", "get", "visits", "home"); said != "5\n" {
		t.Errorf("the restored counter is %s", said)
	}

	s.must(p[0], "checkpoint", "now")
	s.lose(s.pods...) // and checkpoints.restore is still in the file
	s.start(p...)
	s.waits(awaitsFounding, p...)
	s.logs(p[0], "has already run as member 2")
}

// One pod of each region stands for its load balancer.
func TestTwoStatefulSetsFormOneDeployment(t *testing.T) {
	t.Parallel()
	outside := map[string]string{"shards: 8": "shards: 3"}
	desk := t.TempDir()
	a, b := newStatefulSet(t, east, desk, outside), newStatefulSet(t, west, desk, outside)
	_, both, _ := strings.Cut(sections(t, "operations/kubernetes.md")["Two regions"], "```yaml\n")
	both, _, _ = strings.Cut(both, "```")
	for name, s := range map[string]*statefulSet{east: a, west: b} {
		kafka, _ := broker(t, "")
		s.config = strings.NewReplacer("kafka.example.org:9092", kafka.ListenAddrs()[0], "regions:\n  - {name: us-east, member: 1}\n", both).Replace(s.config)
		outside["watershed."+name+".example.org:7401"] = s.pods[2].ports["7401"]
	}
	a.start(a.pods[:3]...)
	a.exec(a.pods[0], "region", "found", "--timeout", "3s").refused(t, 1, "--without eu-west")
	a.podProcedure("operations/kubernetes.md", "Two regions")()
	b.start(b.pods[:3]...)
	b.must(b.pods[0], "region", "found")
	a.ready(a.pods[:3]...)
	b.ready(b.pods[:3]...)
	a.must(a.pods[0], "table", "apply", writeTable(t, "visits", "type: counter\n"), "--timeout", "1m")
	for key := range 6 { // of all shards
		await(t, settleWithin, "the table", func() (bool, string) {
			r := b.exec(b.pods[0], "table", "incr", "visits", fmt.Sprint("k", key), "1", "--timeout", "1m")
			return r.status == 0, string(r.stderr)
		})
		await(t, settleWithin, "the write to arrive", func() (bool, string) {
			said := a.exec(a.pods[1], "table", "get", "visits", fmt.Sprint("k", key))
			return string(said.stdout) == "1\n", string(said.stdout) + string(said.stderr)
		})
	}
	await(t, settleWithin, east+" to know of "+west, func() (bool, string) {
		return strings.Contains(a.pods[0].output.String()+a.pods[1].output.String()+a.pods[2].output.String(), "another region is founded"), ""
	})

	b.lose(b.pods[:3]...)
	b.start(b.pods[:3]...)
	b.exec(b.pods[0], "region", "found", "--without", east).refused(t, 1, "region eu-west has existed before as member 2, says region us-east")
	b.waits(awaitsFounding, b.pods[:3]...)
}
