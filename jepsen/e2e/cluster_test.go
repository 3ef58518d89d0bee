package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/child"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// cluster is a region whose nodes come and go, each run by `watershed node` as in production.
type cluster struct {
	*deployment // its endpoints are those of the nodes that are there
	kafka       string
	shards      int
	more        string // for every node's configuration
	members     []*member
}

// member is a node that is or was of the cluster.
type member struct {
	*node
	id, config, zone string
	there            bool
}

// newCluster makes up a region that is founded by a node in each of some zones, and starts it.
func newCluster(t testing.TB, kafka string, shards int, more string, zones ...string) *cluster {
	t.Helper()
	c := &cluster{deployment: &deployment{t: t}, kafka: kafka, shards: shards, more: more}
	c.output = new(child.Tail)
	for _, z := range zones {
		c.hire(z)
	}
	for _, m := range c.members {
		m.config = c.write(m, false)
		m.there = true
	}
	for _, m := range c.members {
		c.start(m)
	}
	c.list()
	for _, m := range c.members {
		c.ready(m)
	}
	return c
}

// hire makes up a node more.
func (c *cluster) hire(zone string) *member {
	m := &member{node: newNode(c.t, c.kafka), id: fmt.Sprintf("m%d", len(c.members)+1), zone: zone}
	c.members = append(c.members, m)
	return m
}

// write writes a node's configuration: with all nodes that are there now.
func (c *cluster) write(m *member, join bool) string {
	c.t.Helper()
	var nodes []string
	for _, o := range c.members {
		if o.there || !join || o == m {
			nodes = append(nodes, fmt.Sprintf(`  - {id: %s, raft: "%s", grpc: "%s", http: "%s", zone: "%s"}`, o.id, o.raft, o.grpc, o.http, o.zone))
		}
	}
	text := fmt.Sprintf("deployment: rides\nregion: %s\nnode: %s\ndata: %s\nshards: %d\nregions: [{name: %s, member: 1}]\njoin: %v\n"+
		"nodes:\n%s\nkafka: {brokers: [\"%s\"]}\n%s", east, m.id, m.data, c.shards, east, join, strings.Join(nodes, "\n"), c.kafka, c.more)
	name := filepath.Join(c.t.TempDir(), m.id+".yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return name
}

// start runs a node until the test ends.
func (c *cluster) start(m *member) {
	c.t.Helper()
	cmd := exec.Command(binary(c.t), "node", "--config", m.config)
	m.output = new(child.Tail)
	cmd.Stdout, cmd.Stderr, cmd.Env = m.output, m.output, environment()
	p, err := child.Start(cmd)
	if err != nil {
		c.t.Fatal(err)
	}
	m.process = p
	output := m.output
	c.t.Cleanup(func() {
		p.Kill() // one that stops hands over to others, which end as well
		if c.t.Failed() {
			c.t.Logf("%s said:\n%s", m.id, output)
		}
	})
}

func (c *cluster) ready(m *member) {
	c.t.Helper()
	await(c.t, readyWithin, m.id+" to be ready", func() (bool, string) {
		if m.process.Ended() {
			c.t.Fatalf("%s has ended: %v:\n%s", m.id, m.process.Err(), m.output)
		}
		return httpOK("http://" + m.http + "/readyz")
	})
}

// list has the deployment's endpoints be those of the nodes that are there.
func (c *cluster) list() {
	c.t.Helper()
	var grpc, http []string
	for _, m := range c.members {
		if m.there {
			grpc, http = append(grpc, m.grpc), append(http, m.http)
		}
	}
	text, err := json.Marshal(map[string]any{"regions": map[string]any{east: map[string]any{
		"kafka": []string{c.kafka}, "grpc": grpc, "http": http,
	}}})
	if err != nil {
		c.t.Fatal(err)
	}
	c.endpoints = endpoints{}
	if err := json.Unmarshal(text, &c.endpoints); err != nil {
		c.t.Fatal(err)
	}
}

// admin runs `watershed node` and what comes after it, for as long as a test may wait.
func (c *cluster) admin(args ...string) {
	c.t.Helper()
	must(c.t, append(append([]string{"node"}, args...), append(c.endpoint(east), "--timeout", settleWithin.String())...)...)
}

// add starts a node more and admits it; it may not be active yet.
func (c *cluster) add() *member {
	c.t.Helper()
	m := c.hire("")
	m.config = c.write(m, true)
	c.start(m)
	c.admin(append([]string{"add", m.id}, m.reach()...)...)
	return m
}

// reach are the flags that say where a node is.
func (m *member) reach() []string {
	return []string{"--raft", m.raft, "--grpc", m.grpc, "--http", m.http}
}

// carried waits until every plan is carried out, with these nodes active and no others there.
func (c *cluster) carried(members ...*member) {
	c.t.Helper()
	var want []string
	for _, m := range members {
		m.there = true
		want = append(want, m.id+" active")
	}
	slices.Sort(want)
	c.list()
	await(c.t, settleWithin, "all plans to be carried out", func() (bool, string) {
		answer, err := c.topology(east)
		if err != nil {
			return false, err.Error()
		}
		r := answer.GetRegions()[0]
		var is []string
		for _, n := range r.GetNodes() {
			is = append(is, n.GetId()+" "+n.GetState())
		}
		p := r.GetPlacement()
		return slices.Equal(is, want) && p.GetDone() == p.GetPlan(), fmt.Sprintf("%v, plan %d of %d: %v", is, p.GetDone(), p.GetPlan(), r.GetShards())
	})
}

// leads returns the node that leads a shard.
func (c *cluster) leads(shard uint32) (leader *member) {
	c.t.Helper()
	await(c.t, settleWithin, "a leader", func() (bool, string) {
		answer, err := c.topology(east)
		if err != nil {
			return false, err.Error()
		}
		for _, s := range answer.GetRegions()[0].GetShards() {
			for _, m := range c.members {
				if s.GetShard() == shard && s.GetLeader() == m.id {
					leader = m
				}
			}
		}
		return leader != nil, "none"
	})
	return leader
}

// crash kills a node at once and starts it again.
func (c *cluster) crash(m *member) {
	c.t.Helper()
	m.process.Kill()
	c.start(m)
}

// remove has a node removed, waits until its process has ended with the reason, and throws its disk away.
func (c *cluster) remove(m *member, stay ...*member) {
	c.t.Helper()
	m.there = false
	c.list()
	c.admin("remove", m.id, "--wait")
	c.carried(stay...)
	c.turnedAway(m)
	if err := os.RemoveAll(m.data); err != nil {
		c.t.Fatal(err)
	}
}

// turnedAway waits until a node's process has ended since the node was removed.
func (c *cluster) turnedAway(m *member) {
	c.t.Helper()
	err := wait(m.process)
	if said := m.output.String(); err == nil || err.Error() != "exit status 4" || !strings.Contains(said, "node "+m.id+" of "+east+" was removed from the region") {
		c.t.Fatalf("%s ended with %v:\n%s", m.id, err, said)
	}
}

// voters lists who votes on each shard.
func (c *cluster) voters() (all [][]string) {
	c.t.Helper()
	answer, err := c.topology(east)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, s := range answer.GetRegions()[0].GetShards() {
		all = append(all, slices.Sorted(slices.Values(s.GetVoters())))
	}
	return all
}

// selection asks for one key of the events job.
func selection(key string) *watershedv1.Selection {
	return &watershedv1.Selection{Job: "events", Consistency: watershedv1.Consistency_CONSISTENCY_LINEARIZABLE,
		Key: []*watershedv1.KeyFilter{{Name: "who", Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: key}}}}}
}
