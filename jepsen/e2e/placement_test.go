package e2e

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/watershed-db/watershed/jepsen/child"
)

// started runs a cluster with the events job, 7 events of which are counted.
func started(t *testing.T, shards int, more string, zones ...string) (c *testRegion, traffic func(when string)) {
	t.Helper()
	binary(t)
	kafka, cl := broker(t, "")
	c = found(t, kafka.ListenAddrs()[0], shards, more, zones...)
	createTopic(t, cl, "events", 1)
	c.apply(east, writeJob(t, eventJob))
	c.carried(c.nodes...)
	sent := 0
	return c, func(when string) {
		t.Helper()
		produceEvents(t, cl, "a", 7)
		sent += 7
		t.Log(when)
		awaitRows(t, counted("a", sent), c.endpoint(east)...)
	}
}

// This test bears the loss of two nodes at once.
func TestFiveReplicasSurviveTheLossOfTwoNodes(t *testing.T) {
	t.Parallel()
	c, traffic := started(t, 2, "replication: 5\n", "", "", "", "", "")
	for s, voters := range c.voters() {
		if len(voters) != 5 {
			t.Errorf("shard %d is voted on by %v", s, voters)
		}
	}
	traffic("all there")
	for _, m := range c.nodes[:2] {
		m.Kill()
	}
	c.talkTo(c.nodes[2:]...)
	traffic("two of five killed")
}

// This test moves the only replica of every shard to another node.
func TestAShardsOnlyReplicaMovesToAnotherNode(t *testing.T) {
	t.Parallel()
	c, traffic := started(t, 4, "replication: 1\n", "")
	traffic("alone")
	first := c.nodes[0]
	second := c.add()
	c.carried(first, second)
	traffic("two")
	held := map[string]int{}
	for s, voters := range c.voters() {
		if len(voters) != 1 {
			t.Fatalf("shard %d is voted on by %v", s, voters)
		}
		held[voters[0]]++
	}
	if held[first.ID] != 2 || held[second.ID] != 2 {
		t.Errorf("four shards are held as %v", held)
	}
	c.remove(first, second)
	traffic("the other one alone")
}

// TestZonesArePartedAndMerge: no two replicas of a shard are in one zone while there are enough zones, and when there are no
// more they are where there is room.
func TestZonesArePartedAndMerge(t *testing.T) {
	t.Parallel()
	c, traffic := started(t, 4, "", "a", "a", "b", "c")
	for s, voters := range c.voters() {
		if len(voters) != 3 || slices.Contains(voters, "m1") && slices.Contains(voters, "m2") {
			t.Errorf("shard %d is voted on by %v, m1 and m2 are of one zone", s, voters)
		}
	}
	traffic("three zones")
	c.admin("drain", "m4", "--wait")
	for s, voters := range c.voters() {
		if strings.Join(voters, " ") != "m1 m2 m3" {
			t.Errorf("shard %d is voted on by %v", s, voters)
		}
	}
	traffic("two zones")
}

// TestNodeCommandsAreRefused for what can't be, each with the reason, and what is in progress survives who asked for it.
func TestNodeCommandsAreRefused(t *testing.T) {
	t.Parallel()
	c, traffic := started(t, 2, "", "", "", "")
	admin := func(args ...string) result {
		t.Helper()
		return watershed(t, nil, append(append([]string{"node"}, args...), c.endpoint(east)...)...)
	}
	m1, m3 := c.nodes[0], c.nodes[2]
	other := c.newcomer()
	admin("drain", "m1").refused(t, 1, "region us-east: node m1 can't be drained, it holds shard 0, 1",
		"2 active nodes would remain, and each shard needs 3 replicas")
	admin("remove", "m1").refused(t, 1, "2 active nodes would remain, and each shard needs 3 replicas")
	for _, what := range []string{"drain", "remove"} {
		admin(what, "eu-west-1").refused(t, 1, `node `+what+`: region us-east: unknown node "eu-west-1"`)
	}
	admin(append([]string{"add", "m1"}, other.reach()...)...).refused(t, 1, "node id m1 is taken by a running node at "+m1.GRPC)
	admin("add", "m4", "--raft", m1.Raft, "--grpc", other.GRPC, "--http", other.HTTP).refused(t, 1,
		"address "+m1.Raft+" is taken by node m1")
	admin("add", "m4", "--raft", "here", "--grpc", other.GRPC, "--http", other.HTTP).refused(t, 1, `the address "here" is invalid; expected HOST:PORT`)
	admin(append([]string{"add", "m4", "--weight", "4000000"}, other.reach()...)...).refused(t, 1, "weight")
	watershed(t, nil, "node", "drain", "m1", "--endpoint", freeAddress(t), "--timeout", "1s").refused(t, 1, "node drain: ")

	m3.Kill()
	admin("remove", "m1").refused(t, 1, "region us-east: node m1 can't be removed, shard 0, 1: a Raft group would lose its quorum without this node")
	m3.start()

	// One that is admitted and never runs: who waits is told so, and may stop waiting.
	r := admin(append([]string{"add", "m4", "--wait", "--timeout", "1s"}, other.reach()...)...)
	if said := string(r.stderr); r.status != 1 || !strings.Contains(said, "did not complete within 1s: node m4 is joining") ||
		!strings.Contains(said, "the change continues in the background") {
		t.Errorf("status %d: %s", r.status, said)
	}
	interrupted(t, append(append([]string{"node", "add", "m4", "--wait"}, other.reach()...), c.endpoint(east)...)...)
	other.run()
	c.carried(c.nodes...)
	c.remove(m3, m1, c.nodes[1], other)
	admin(append([]string{"add", "m3"}, other.reach()...)...).refused(t, 1, "is taken by node m4")
	admin("add", "m5").refused(t, 1, `"m5" is new to the region, so its raft, grpc and http addresses are needed`)
	admin("remove", "m3").refused(t, 1, "node m3: the node was removed from the region")
	traffic("after all that")
}

// interrupted runs a command that waits, interrupts it, and looks that it says what continues.
func interrupted(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.Command(binary(t), args...)
	out := new(child.Tail)
	cmd.Stderr, cmd.Env = out, environment()
	p, err := child.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	await(t, settleWithin, "the command to wait", func() (bool, string) {
		return strings.Contains(out.String(), "node m4 is joining"), out.String()
	})
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = wait(p)
	if said := out.String(); cmd.ProcessState.ExitCode() != 130 || cmd.ProcessState.Sys().(syscall.WaitStatus).Signaled() ||
		!strings.Contains(said, "the region goes on without this command: node m4 is joining") {
		t.Errorf("interrupted, with %v: %s", cmd.ProcessState, said)
	}
}

// This test are refused with both numbers before a data folder is made.
func TestMoreReplicasThanNodesAreRefused(t *testing.T) {
	t.Parallel()
	n := newThreeNodes(t, "127.0.0.1:1").nodes[0]
	n.More = "replication: 5\n"
	n.startRefused("replication", "at most 3, the number of nodes", "is 5")
	if _, err := os.Stat(n.Data); !os.IsNotExist(err) {
		t.Errorf("a data folder was made: %v", err)
	}
}
