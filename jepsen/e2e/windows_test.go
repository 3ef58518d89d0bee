package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// windowsPart has a job write its rows to a topic of its own, which newCaseLoad names.
const windowsPart = "emit: {from: owner, unreachable: {partial: 1s}, sinks: [{kafka: {topic: e2e-windows}}]}\n"

func (l *caseLoad) windowsTopic() string { return "e2e-windows-" + l.job }

// windowsTopics lists the topics of the loads that have windowsPart.
func (k *loadedDeployment) windowsTopics() (topics []string) {
	for _, l := range k.loads {
		if l.extra == windowsPart {
			topics = append(topics, l.windowsTopic())
		}
	}
	return topics
}

// Sessions, local days, cumulative and global windows go to Kafka from two regions, through a planned flip, a killed owner, a cut and a
// takeover. Queries give the oracle's rows, and a reader of both topics ends with those of the closed windows. Meanwhile `job show`
// accounts for every record, and side outputs get all that were not counted.
func TestWindowsOfEveryKindAreSent(t *testing.T) {
	t.Parallel()
	binary(t)
	var loads []*caseLoad
	for _, name := range []string{"rides-bridged-sessions", "sales-days", "sales-so-far", "sales-totals"} {
		loads = append(loads, newCaseLoad(t, name, "", windowsPart, east, west))
	}
	aside := newCaseLoad(t, "rides-cumulative", "aside-", strings.Replace(sidePart, "{late", "{filtered: {topic: e2e-filtered}, late", 1), east, west)
	c, k := deal(t, append(loads, aside), layout{nodes: 1, shards: 2, cuts: true})
	const steps = 6
	step := 0
	beside := func(fault func()) {
		k.beside(step, steps, fault)
		step++
		k.checkBalance(east, aside)
	}
	beside(nil)
	for _, l := range loads { // so that the late records of the next step find sessions that were sent
		await(t, settleWithin, "the first rows of "+l.job, func() (bool, string) { return len(k.versions()[l.job]) > 0, "there are none" })
	}
	k.checkStanding(loads, false)
	beside(func() { mustFlip(t, append([]string{"--to", west, "--all"}, k.endpoint(east)...)...) })
	beside(func() { c.killAll(west); c.restartAll(west) })
	k.owned(west, east, west)
	if retracted := k.checkStanding(loads, false); retracted == 0 {
		t.Error("no session has grown or merged after it was sent")
	}
	beside(func() { c.cut(east, west); k.apart(east, west); k.apart(west, east) })
	beside(func() {
		c.killAll(west)
		await(t, settleWithin, east+" to be the owner by force", func() (bool, string) {
			r := watershed(t, nil, append([]string{"owner", "force", "--to", east, "--all", "--yes"}, k.endpoint(east)...)...)
			return r.status == 0, string(r.stderr)
		})
		c.heal(east, west)
		c.restartAll(west)
	})
	beside(nil)
	k.check()
	k.checkStanding(loads, true)
	k.checkBalance(west, aside)
	res, err := aside.oracle.Run(aside.logs)
	if err != nil {
		t.Fatal(err)
	}
	for _, region := range k.regions() {
		k.checkAside(aside, region, slices.Concat(res.Aside, res.Filtered), []string{"e2e-filtered", "e2e-late", "e2e-implausible", "e2e-invalid"})
	}
}

// checkBalance compares what `job show` says of each source with what the oracle makes of the records below the source's offset.
func (k *loadedDeployment) checkBalance(region string, l *caseLoad) {
	k.t.Helper()
	var shown struct {
		Sources []struct {
			Region                                                string
			Partition                                             int
			Offset                                                int64
			Events, Counted, Filtered, Late, Implausible, Invalid int64
		}
	}
	if err := json.Unmarshal(must(k.t, append([]string{"job", "show", l.job, "--output", "json"}, k.endpoint(region)...)...), &shown); err != nil {
		k.t.Fatal(err)
	}
	for _, s := range shown.Sources {
		res, err := l.oracle.RunTo(l.logs, l.points(map[string]map[string]int64{
			s.Region: {fmt.Sprintf("%s/%d", l.topics[l.logs[0].Topic], s.Partition): s.Offset}}))
		w := res.Stats
		if err != nil || [...]int64{s.Events, s.Filtered, s.Late, s.Implausible, s.Invalid} != [...]int64{w.Events, w.Filtered, w.Late, w.Implausible, w.Invalid} ||
			s.Events != s.Counted+s.Filtered+s.Late+s.Implausible+s.Invalid {
			k.t.Errorf("%s shows %+v, the oracle %+v: %v", region, s, w, err)
		}
	}
}

// versions reads what the regions' topics hold now, by job.
func (k *loadedDeployment) versions() map[string][]versions.Version {
	k.t.Helper()
	all, end := map[string][]versions.Version{}, time.Now().String()
	for _, region := range k.regions() {
		topics, ended := k.windowsTopics(), 0
		for _, topic := range topics {
			noError(k.t, k.clients[region].ProduceSync(k.t.Context(), &kgo.Record{Topic: topic, Value: []byte(end)}).FirstErr())
		}
		k.consume(region, settleWithin, "the rows of "+region, func(rec *kgo.Record) (bool, string) {
			if string(rec.Value) == end {
				ended++
			}
			if job := header(rec, "job"); job != "" {
				v, err := versions.Parse(rec.Value, "", k.epochOf(rec))
				if err != nil {
					k.t.Fatal(err)
				}
				all[job] = append(all[job], v)
			}
			return ended == len(topics), "not all are committed"
		}, topics...)
	}
	return all
}

// checkStanding waits until a reader of all topics has exactly the rows of closed windows, and all of a global one. After a takeover it
// lets sessions replace what they overlap. It returns how many sessions were retracted because their bounds changed.
func (k *loadedDeployment) checkStanding(loads []*caseLoad, takenOver bool) (regrown int) {
	k.t.Helper()
	await(k.t, settleWithin, "the topics to hold what queries give", func() (bool, string) {
		all := k.versions()
		regrown = 0
		for _, l := range loads {
			sessions, standing := strings.Contains(l.job, "sessions"), map[string]bool{}
			for _, v := range versions.Current(all[l.job], sessions && takenOver) {
				standing[v.Text] = true
			}
			regrown += lists.Count(all[l.job], func(v versions.Version) bool {
				return v.Retracted && v.Rank.Revision != 2 // which having hides
			})
			if why := k.differs(l, standing); why != "" {
				return false, l.job + ": " + why
			}
		}
		return true, ""
	})
	return regrown
}

// differs names a difference between some rows and those that sinks are to have; "" for none.
func (k *loadedDeployment) differs(l *caseLoad, rows map[string]bool) string {
	k.t.Helper()
	a, err := k.query(east, l.job, fmt.Sprint("--closed=", !strings.Contains(string(l.file), "global:")))
	if err != nil || len(a.Rows) == 0 {
		return fmt.Sprint("no rows: ", err)
	}
	for _, r := range a.rows(k.t) {
		value := fmt.Sprintf(`%s,"revision":%d,"complete":%t}`, strings.TrimSuffix(r.line, "}"), r.revision, r.complete)
		if !rows[value] {
			return "the topics lack " + value
		}
		delete(rows, value)
	}
	if len(rows) > 0 {
		return "the topics also have " + slices.Min(slices.Collect(maps.Keys(rows)))
	}
	return ""
}
