package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ownership of two regions while records flow: handed over as planned, to a region that does not exist, and to one that is cut
// off, which leaves the owner as it is; then the owner region is killed, and the other one is made the owner by force. The lost
// one comes back as a new member. The rows in the sinks are those of a query, and each region has written its own epochs alone.
func TestSinksStayRightThroughFlipsAndAForcedTakeover(t *testing.T) {
	t.Parallel()
	binary(t)
	var loads []*caseLoad
	for _, l := range []struct{ name, extra string }{{"wiki-tumbling", sinkPart}, {"rides-surge", ""}} {
		if made := newCaseLoad(t, l.name, "", l.extra, east, west); made != nil {
			loads = append(loads, made)
		}
	}
	if len(loads) < 2 {
		t.Skip("there is no real data: its rows show who has emitted")
	}
	c, k := deal(t, loads, layout{nodes: 1, shards: 2, cuts: true})
	const steps = 5
	k.owned(east, east, west)
	k.beside(0, steps, nil)
	k.beside(1, steps, func() { mustFlip(t, append([]string{"--to", west, "--all"}, k.endpoint(east)...)...) })
	k.owned(west, east, west)
	k.beside(2, steps, nil) // the old owner may have sent all rows of the step before
	k.checkEpochs(loads[0].job, map[string]uint64{west: 2})
	k.refused(append([]string{"owner", "flip", "--to", "mars", "--shard", "0"}, k.endpoint(east)...), `no region "mars"`)
	c.cut(east, west)
	k.apart(west, east)
	k.refused(append([]string{"owner", "flip", "--to", east, "--shard", "0"}, k.endpoint(west)...), "of the shard did not complete")
	c.heal(east, west)
	k.owned(west, east, west)
	k.refused(append([]string{"owner", "force", "--to", east, "--shard", "0", "--yes"}, k.endpoint(east)...), "nothing to force")
	k.beside(3, steps, func() {
		c.killAll(west)
		await(t, settleWithin, east+" to be the owner by force", func() (bool, string) {
			r := watershed(t, nil, append([]string{"owner", "force", "--to", east, "--all", "--yes"}, k.endpoint(east)...)...)
			return r.status == 0, string(r.stderr)
		})
		// If it comes back sooner, it tells what it has sent: then that is in its own topic alone.
		await(t, settleWithin, east+" to send all rows itself", func() (bool, string) {
			said, err := os.ReadFile(c.node(east, 0).LogFile())
			n := strings.Count(string(said), "nobody can tell what was sent before")
			return err == nil && n == 2, fmt.Sprintf("%d of 2 shards, %v", n, err)
		})
		c.restartAll(west)
	})
	k.owned(east, east, west)
	k.beside(4, steps, nil)
	k.check()
	k.checkOutputs()
	k.checkEpochs(loads[0].job, map[string]uint64{east: 1, west: 2})
}

// However often the shards are handed over as planned while records flow, each revision of a row is in one region's topic, once, and
// together the topics hold the last one of every closed row.
func TestPlannedFlipsSendNothingTwice(t *testing.T) {
	t.Parallel()
	binary(t)
	l := newCaseLoad(t, "rides-surge", "", "emit: {from: owner, sinks: [{kafka: {topic: e2e-rows}}]}\n", east, west)
	l.file = bytes.Replace(l.file, []byte("lateness: 5s"), []byte("lateness: 10m"), 1) // any window may change after it was sent
	_, k := deal(t, []*caseLoad{l}, layout{nodes: 1, shards: 1})
	const steps = 8 // each closes a window
	last := map[string]uint64{}
	for i := 0; i < steps; i += 2 {
		to := []string{west, east}[i/2%2]
		k.beside(i, steps, func() { mustFlip(t, append([]string{"--to", to, "--all"}, k.endpoint(to)...)...) })
		k.beside(i+1, steps, nil)
		var epoch uint64
		k.consume(to, settleWithin, "rows that "+to+" sends as the new owner", func(rec *kgo.Record) (bool, string) {
			epoch = k.epochOf(rec)
			return epoch > last[to], fmt.Sprintf("the last ones are of epoch %d", epoch)
		}, "e2e-rows")
		last[to] = epoch
	}
	k.settle(east, l)
	k.checkOnce(l.job, "e2e-rows", west, east)
}

// checkOnce reads what a region has sent before it handed all shards over for good, and then what the last owner sends.
func (k *loadedDeployment) checkOnce(job, topic, former, owner string) {
	k.t.Helper()
	left := map[string]bool{}
	for _, value := range k.closed(job) {
		left[value] = true
	}
	const end = "end"
	if err := k.clients[former].ProduceSync(k.t.Context(), &kgo.Record{Topic: topic, Value: []byte(end)}).FirstErr(); err != nil {
		k.t.Fatal(err)
	}
	in, sent, twice := map[string]string{}, map[string]int{}, 0
	for _, region := range []string{former, owner} {
		k.consume(region, settleWithin, "the rows of "+region, func(rec *kgo.Record) (bool, string) {
			if string(rec.Value) == end {
				return true, ""
			}
			var r struct {
				Start    string `json:"window_start"`
				Key      json.RawMessage
				Revision int64
			}
			if err := json.Unmarshal(rec.Value, &r); err != nil {
				k.t.Fatalf("%s: %v", rec.Value, err)
			}
			id := fmt.Sprintf("%s %s %s %s %d", header(rec, "job"), header(rec, "generation"), r.Start, r.Key, r.Revision)
			if before := in[id]; before != "" {
				if twice++; twice <= 5 {
					k.t.Errorf("%s has sent %s, and %s too", before, rec.Value, region)
				}
			}
			in[id] = region
			sent[region]++
			delete(left, string(rec.Value))
			return region == owner && len(left) == 0, fmt.Sprintf("%d closed rows are not there", len(left))
		}, topic)
	}
	k.t.Logf("rows by region: %v; %d are there twice", sent, twice)
}

// owned waits until regions agree on the owner of all shards, and that it may answer.
func (k *loadedDeployment) owned(owner string, regions ...string) {
	k.t.Helper()
	await(k.t, settleWithin, owner+" to own all shards", func() (bool, string) {
		r := watershed(k.t, nil, append([]string{"owner", "show", "--output", "jsonl"}, k.endpoint(owner)...)...)
		if r.status != 0 {
			return false, string(r.stderr)
		}
		for _, line := range strings.Split(strings.TrimSpace(string(r.stdout)), "\n") {
			for _, region := range regions {
				if strings.Contains(line, fmt.Sprintf(`"region":%q,"owner"`, region)) &&
					!strings.Contains(line, fmt.Sprintf(`"region":%q,"owner":%q`, region, owner)) {
					return false, line
				}
			}
			if strings.Contains(line, fmt.Sprintf(`"region":%q,"owner"`, owner)) && !strings.Contains(line, `"serves":true`) {
				return false, line
			}
		}
		return true, ""
	})
}

// refused runs a command that fails and says why.
func (k *loadedDeployment) refused(args []string, why string) {
	k.t.Helper()
	if r := watershed(k.t, nil, args...); r.status != 1 || !strings.Contains(string(r.stderr), why) {
		k.t.Errorf("%v ends with status %d: %s", args, r.status, r.stderr)
	}
}

// checkEpochs reads what each region emitted: all of it under epochs of its own member number.
func (k *loadedDeployment) checkEpochs(job string, members map[string]uint64) {
	k.t.Helper()
	for region, member := range members {
		records := 0
		k.consume(region, settleWithin, "rows of "+region, func(rec *kgo.Record) (bool, string) {
			if e := k.parseEmitted(rec, job); e.epoch&0xffff != member {
				k.t.Errorf("%s has emitted a row with epoch %d@%d", region, e.epoch>>16, e.epoch&0xffff)
			}
			records++
			return records >= 100, fmt.Sprintf("%d rows", records)
		}, "e2e-rows")
	}
}
