package summary

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	now    = 1_800_000_000_000
	minute = 60_000
)

// world is the input of a deployment without a fault: regions a and b of three nodes, a witness w of one, and a job. Node i leads the
// shards i, i+3 and so on, and a owns all.
type world struct{ Input }

func newWorld(shards int) *world {
	w := &world{Input{Deployment: "test", Region: "a", Node: "a0", Shards: shards, Now: now}}
	w.add("a", 3, "b")
	w.add("b", 3, "a")
	w.add("w", 1).Region.Witness = true
	w.node("w0").Status.Jobs = nil
	return w
}

func (w *world) add(name string, size int, peers ...string) *reportv1.RegionReport {
	r := &reportv1.RegionReport{Region: &watershedv1.RegionOverview{Name: name, Replication: uint32(min(size, 3))}}
	var ids []string
	for i := range size {
		ids = append(ids, fmt.Sprint(name, i))
		r.Nodes = append(r.Nodes, &reportv1.NodeReport{
			Node: &watershedv1.NodeOverview{Id: ids[i], Up: true, DiskFreeBytes: 10 << 30, DiskReservedBytes: 1 << 30},
			Status: &reportv1.Status{Jobs: []*reportv1.JobStatus{{Job: &watershedv1.JobOverview{
				Name: "surge", State: "running", WatermarkMs: new(int64(now - 2000)),
				Holder: &watershedv1.WatermarkHolder{Region: name, Source: "a/rides/0", WatermarkMs: new(int64(now - 2000)), SinceMs: now},
			}}}},
		})
	}
	for id := range uint32(w.Shards) {
		sh := &watershedv1.Shard{Shard: id, Term: 2, Owner: "a", Epoch: 1, Voters: first(ids, 3)}
		for _, peer := range peers {
			sh.Lag = append(sh.Lag, &watershedv1.PeerLag{Region: peer, Reachable: true, SilentMs: 100, LevelMs: 300})
		}
		AddLeader(r.Nodes[int(id)%size].Status, sh)
		for _, n := range first(r.Nodes, 3) {
			n.Status.Replicas = append(n.Status.Replicas, id)
		}
	}
	w.Regions = append(w.Regions, r)
	return r
}

func (w *world) region(name string) *reportv1.RegionReport {
	r, _ := lists.Find(w.Regions, func(r *reportv1.RegionReport) bool { return r.Region.Name == name })
	return r
}

func (w *world) node(id string) *reportv1.NodeReport {
	n, _ := lists.Find(w.region(id[:1]).Nodes, func(n *reportv1.NodeReport) bool { return n.Node.Id == id })
	return n
}

func (w *world) job(node string) *reportv1.JobStatus { return w.node(node).Status.Jobs[0] }

// lose makes a node silent. With an heir, that one leads its shards.
func (w *world) lose(id, heir string) {
	n := w.node(id)
	if heir != "" {
		w.node(heir).Status.Shards = append(w.node(heir).Status.Shards, n.Status.Shards...)
	}
	n.Node, n.Status = &watershedv1.NodeOverview{Id: id, Note: "does not answer"}, nil
}

func (w *world) silence(region string) {
	w.region(region).Region.Note, w.region(region).Nodes = "can't be reached", nil
}

func (w *world) overview(jobs ...string) *watershedv1.OverviewResponse {
	return New(w.Input).Overview(jobs)
}

func TestADeploymentWithoutAFaultGetsFiveCalmSentences(t *testing.T) {
	out := newWorld(6).overview()
	got := lists.Map(out.Answers, func(a *watershedv1.Answer) string { return a.Question + " " + a.Level + " " + a.Text })
	want := []string{
		"serving fine Regions a and b serve, and would survive the loss of a node or of a region.",
		"late fine No result is late.",
		"apart fine The regions are at most 0.3 s apart.",
		"decisions fine Nothing waits for a decision.",
		"changes fine No node has seen a change in the last hour.",
	}
	if !slices.Equal(got, want) || len(out.Unknown) > 0 || len(out.Links) != 2 {
		t.Errorf("%s\n%v %v", strings.Join(got, "\n"), out.Unknown, out.Links)
	}
	if got, want := out.Jobs[0].Text, "Its windows are complete up to 2027-01-15T07:59:58Z, and wait for source a/rides/0."; got != want {
		t.Errorf("the job: %s", got)
	}
}

func TestTheFirstAnswerClaimsOnlyTheLossesThatADeploymentIsBuiltFor(t *testing.T) {
	for want, change := range map[string]func(*world){
		"Regions a and b serve, and would survive the loss of a node. Without a witness, the loss of a region needs an operator.": func(w *world) {
			w.Regions = w.Regions[:2]
		},
		"Region a serves, and would survive the loss of a node.": func(w *world) { w.Regions = w.Regions[:1] },
		"Region a serves. With fewer than 3 replicas of a shard, a would not survive the loss of a node.": func(w *world) {
			w.Regions = nil
			w.add("a", 1)
		},
	} {
		w := newWorld(6)
		change(w)
		if got := w.overview().Answers[0]; got.Text != want || got.Level != fine {
			t.Errorf("%s: %s\nwant %s", got.Level, got.Text, want)
		}
	}
}

// faults lists, for each, the answers that are not fine, and the states of region a's shards.
var faults = []struct {
	name   string
	change func(w *world)
	states string
	want   []string
}{
	{"a node is lost", func(w *world) { w.lose("a2", "a0") }, "MMMMMM", []string{
		"serving warning Node a2 does not answer. See 1 other finding.",
		"changes unknown No node has seen a change in the last hour. The events of node a2 are missing.",
	}},
	{"a region has no majority", func(w *world) {
		w.lose("a1", "")
		w.lose("a2", "")
		w.node("a0").Status.Shards, w.node("a0").Status.Links = nil, nil
	}, "LLLLLL", []string{
		"serving critical Region a has no leader for 6 shards, with 1 of 3 nodes up. See 2 other findings.",
		"late unknown Results may be delayed: no status is available for 6 shards in a.",
		"apart unknown Region a has not reported how far it is behind b.",
		"decisions unknown A decision may be needed: no status is available for 6 shards in a.",
		"changes unknown No node has seen a change in the last hour. The events of node a1 are missing.",
	}},
	{"some shards have no leader", func(w *world) { w.lose("a2", "") }, "MMLMML", []string{
		"serving critical Region a has no leader for shards 2 and 5, with 2 of 3 nodes up. See 2 other findings.",
		"late unknown Results may be delayed: no status is available for shards 2 and 5 in a.",
		"apart unknown Region a has not reported how far it is behind in shards 2 and 5.",
		"decisions unknown A decision may be needed: no status is available for shards 2 and 5 in a.",
		"changes unknown No node has seen a change in the last hour. The events of node a2 are missing.",
	}},
	{"the owner is silent", func(w *world) { w.silence("a") }, "", []string{
		"serving critical Region a, which owns 6 shards, can't be reached.",
		"late unknown Results may be delayed: no status is available for region a.",
		"apart unknown Region a has not reported how far it is behind b.",
		"decisions unknown A decision may be needed: no status is available for region a.",
		"changes unknown No node has seen a change in the last hour. The events of region a are missing.",
	}},
	{"the witness is silent", func(w *world) { w.silence("w") }, "......", []string{
		"serving warning Region w can't be reached.",
		"changes unknown No node has seen a change in the last hour. The events of region w are missing.",
	}},
	{"a takeover lacks a region", func(w *world) { w.node("a1").Status.Shards[0].Lacking = []string{"w"} }, "......", []string{
		"serving warning If a were lost now, no region would take shard 1 over by itself: that needs w.",
	}},
	{"the owner has no lease, and no table needs one", func(w *world) { w.node("a1").Status.Shards[1].Unserved = true }, "....F.", []string{
		"serving warning Region a owns shard 4 without a lease, so the catalog can't be changed there, and folds wait.",
	}},
	{"the owner has no lease", func(w *world) {
		w.node("a1").Status.Shards[1].Unserved, w.node("a1").Status.OwnedTables = true, true
	}, "....F.", []string{
		"serving critical Region a owns shard 4 without a lease, so owned tables are not served there.",
	}},
	{"a disk fills", func(w *world) { w.node("b1").Node.DiskFreeBytes = 3 << 29 }, "......", []string{
		"serving warning Node b1 has 1536 MiB free on its disk, and takes no new writes below 1024 MiB.",
	}},
	{"a disk is full, which is worse than a certificate that ends", func(w *world) {
		w.node("a0").Node.CertificateEndsMs, w.node("b1").Node.DiskFreeBytes = now+hour, 5<<20
	}, "......", []string{"serving critical Node b1 takes no new writes: its disk has 5 MiB free, and needs 1024 MiB. See 1 other finding."}},
	{"a certificate ends soon", func(w *world) {
		w.node("a0").Node.CertificateEndsMs, w.node("a1").Node.CertificateEndsMs = now+72*hour, now+certificateNotice
	}, "......", []string{"serving warning Node a0 has a certificate that expires in 3 days."}},
	{"a limit refuses", func(w *world) { w.node("a0").Status.Refusing = []string{"calls", "scans"} }, "......", []string{
		"serving warning Node a0 rejects requests, at its limit of calls and scans.",
	}},
	{"Kafka is gone", func(w *world) { w.node("a0").Status.Kafka = []string{"connection refused"} }, "......", []string{
		"serving critical Node a0 can't use its Kafka: connection refused.",
	}},

	{"a source trails the clock in one region", func(w *world) {
		w.job("b0").Job.Holder = &watershedv1.WatermarkHolder{Region: "b", Source: "b/rides/3", WatermarkMs: new(int64(now - 7*minute)), SinceMs: now, Why: "it is slow"}
	}, "......", []string{"late warning Windows of surge are 7 min late in b, held by source b/rides/3: it is slow."}},
	{"a source trails by no more than its file allows", func(w *world) {
		w.job("a0").Job.Holder.WatermarkMs, w.job("a0").DisorderMs = new(int64(now-7*minute)), 5*minute
	}, "......", nil},
	{"a replay is in the past", func(w *world) {
		w.job("a0").Job.Holder.WatermarkMs, w.job("a0").Job.State = new(int64(0)), "replaying"
	}, "......", nil},
	{"a region never names its sources", func(w *world) {
		w.job("a0").Job.Holder = &watershedv1.WatermarkHolder{Region: "a", Source: "b", SinceMs: now - 6*minute}
	}, "......", []string{"late warning Windows of surge have waited 6 min in a for the sources of b."}},
	{"a sink fails, and its stall is not told twice", func(w *world) {
		w.job("a1").Waits = []*reportv1.Wait{{Shard: 1, Sink: "pg", Reason: "sink", Error: "timeout", SinceMs: now - minute}}
		w.job("a2").Waits = []*reportv1.Wait{{Shard: 2, Sink: "pg", Reason: "sink", SinceMs: now - 3*minute}}
		w.job("a2").Stalls = []*watershedv1.Stall{{Kind: "rows", Region: "a", Subject: "pg", Shards: []uint32{2}, ForMs: minute}}
	}, ".SS...", []string{"late warning Rows of surge have waited 3 min for sink pg, in shards 1 and 2 of a: timeout."}},
	{"a sink has failed only just", func(w *world) {
		w.job("a1").Waits = []*reportv1.Wait{{Shard: 1, Sink: "pg", Reason: "sink", SinceMs: now - 100}}
	}, "......", nil},
	{"work stalls", func(w *world) {
		w.job("a0").Stalls = []*watershedv1.Stall{{Kind: "stage", Region: "a", Shards: []uint32{3}, ForMs: 30_000, Due: "a stage is not fed"}}
	}, "...S..", []string{"late warning Work of surge has stalled in a for 30 s: a stage is not fed."}},

	{"a region is behind", func(w *world) {
		l := w.node("a1").Status.Links[0]
		l.BehindMs, l.RecordsBehind, w.node("a1").Status.Shards[0].Behind = 12_000, 500, true
	}, ".B....", []string{"apart warning Region a is 12 s behind b, and lacks at least 500 records."}},
	{"a link is cut, and windows wait for the other side", func(w *world) {
		l := w.node("a1").Status.Links[0]
		l.ShardsDown, l.SilentMs = 2, 40_000
		w.job("a0").Job.Holder = &watershedv1.WatermarkHolder{Region: "a", Source: "b/rides/0", WatermarkMs: new(int64(now - 41_000)), SinceMs: now - 40_000}
	}, "......", []string{
		"late warning Windows of surge have waited 40 s in a for source b/rides/0.",
		"apart critical Region a has not heard from b for 40 s.",
	}},

	{"writes are lost", func(w *world) {
		w.node("b0").Status.Shards[0].Conflicts, w.node("b1").Status.Shards[0].Conflicts = 2, 1
	}, "......", []string{
		"decisions critical The conflict ledger of b holds 3 lost writes, to be replayed or discarded.",
	}},
	{"a source is stopped, which both regions know", func(w *world) {
		w.job("a0").Stopped = []*reportv1.StoppedSource{{Source: "a/rides/1", Reason: "its log was truncated"}}
		w.job("b0").Stopped = w.job("a0").Stopped
	}, "......", []string{"decisions critical Source a/rides/1 of surge is stopped: its log was truncated."}},
	{"a replica is damaged", func(w *world) { w.node("a1").Status.Damaged = []*watershedv1.Damage{{Shard: 0, What: "bad checksum"}} }, "D.....", []string{
		"decisions warning Node a1 has a damaged replica of shard 0: bad checksum.",
	}},
	{"rows are held", func(w *world) {
		w.job("a1").Waits = []*reportv1.Wait{{Shard: 4, Sink: "kafka", Reason: "cursor_lost", Error: "the cursor is gone", SinceMs: now - minute}}
	}, "....S.", []string{
		"late warning Rows of surge have waited 60 s for sink kafka, in shard 4 of a: the cursor is gone.",
		"decisions critical Rows of surge have waited 60 s for sink kafka, in shard 4 of a: the cursor is gone.",
	}},
	{"a state lacks its proof", func(w *world) { w.node("b0").Status.Shards[0].Unproved = []string{"a"} }, "......", []string{
		"decisions warning Region b does not take the state of a in shard 0: nothing proves that both have read the same records.",
	}},
}

func TestTheFiveQuestionsAreJudged(t *testing.T) {
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			w := newWorld(6)
			fault.change(w)
			before := lists.Map(w.Regions, proto.CloneOf)
			out := w.overview()
			var got []string
			for _, a := range out.Answers {
				if a.Level != fine {
					got = append(got, a.Question+" "+a.Level+" "+a.Text)
				}
				if (a.Level == fine) != (a.About == nil) || lists.Count(a.Findings, func(f *watershedv1.Finding) bool { return !slices.Contains(kinds, f.Kind) }) > 0 {
					t.Errorf("subject or kind: %v", a)
				}
			}
			if !slices.Equal(got, fault.want) || out.Regions[0].States != fault.states {
				t.Errorf("%s\n%s\nwant %s\n%s", out.Regions[0].States, strings.Join(got, "\n"), fault.states, strings.Join(fault.want, "\n"))
			}
			if !slices.EqualFunc(before, w.Regions, func(a, b *reportv1.RegionReport) bool { return proto.Equal(a, b) }) {
				t.Error("a report was changed")
			}
		})
	}
}

func TestAJobIsNotCalledFineWhileSomeShardsHaveNotReported(t *testing.T) {
	w := newWorld(6)
	w.lose("a2", "")
	if j := w.overview().Jobs[0]; j.Level != unknown || j.Text != "Results may be delayed: no status is available for shards 2 and 5 in a." {
		t.Errorf("%s: %s", j.Level, j.Text)
	}
}

func TestAJobThatLeavesOutRowsIsNotCalledFine(t *testing.T) {
	for text, spoil := range map[string]func(*reportv1.JobStatus){
		"Rows are left out": func(j *reportv1.JobStatus) { j.LeftOutRows = 3 },
		"are invalid":       func(j *reportv1.JobStatus) { j.AllInvalid = true },
	} {
		w := newWorld(6)
		spoil(w.job("a1"))
		w.lose("a2", "") // what is not known hides no warning
		if j := w.overview().Jobs[0]; j.Level != warning || !strings.Contains(j.Text, text) {
			t.Errorf("%s: %s", j.Level, j.Text)
		}
	}
}

func TestARegionBearsNoLossBeforeItsReplicasAreCopied(t *testing.T) {
	w := newWorld(6)
	status := w.node("a0").Status
	status.Moving, status.Shards[0].Voters = 1, []string{"a0"}
	if text := w.overview().Answers[0].Text; !strings.Contains(text, "a would not survive the loss of a node") {
		t.Error(text)
	}
}

func TestFiveVotersBearALossAfterOne(t *testing.T) {
	w := newWorld(5)
	w.Regions = nil
	for _, n := range w.add("a", 5).Nodes {
		n.Status.Shards[0].Voters = []string{"a0", "a1", "a2", "a3", "a4"}
	}
	for i, want := range []string{".....", "MMMMM"} {
		w.lose(fmt.Sprint("a", 4-i), "a0")
		if got := w.overview().Regions[0].States; got != want {
			t.Errorf("after %d losses: %s", i+1, got)
		}
	}
}

func TestShardsHaveTheLeaderOfTheLatestTermAndTheOwnerOfTheLatestEpoch(t *testing.T) {
	w := newWorld(3)
	AddLeader(w.node("a2").Status, &watershedv1.Shard{Shard: 0, Term: 1, Owner: "a", Epoch: 1}) // it has yet to hear of its successor
	flipped := w.node("b1").Status.Shards[0]
	flipped.Owner, flipped.Epoch = "b", 2
	out := w.overview()
	a, b := out.Regions[0], out.Regions[1]
	if got := fmt.Sprint(a.Leaders, out.Owners, a.Owned, b.Owned, a.Nodes[2].Leads, " ", a.States, " ", b.States); got != "[0 1 2] [0 1 0] 2 1 1 .F. ..." {
		t.Error(got)
	}
}

// addJobs gives each node of a and b further jobs. With a text, all that can be wrong with them is.
func (w *world) addJobs(n int, text string) {
	for _, r := range w.Regions[:2] {
		for i, node := range r.Nodes {
			for k := range n {
				j := proto.CloneOf(node.Status.Jobs[0])
				j.Job.Name = fmt.Sprintf("job-%04d-%s", k, strings.Repeat("x", 50))
				node.Status.Jobs = append(node.Status.Jobs, j)
				if text == "" {
					continue
				}
				j.Job.Holder.SinceMs, j.Job.Holder.Why = 0, text
				j.Stopped = []*reportv1.StoppedSource{{Source: "a/rides/1", Reason: text}}
				j.Stalls = []*watershedv1.Stall{{Kind: "stage", Region: r.Region.Name, Shards: []uint32{uint32(i)}, Cause: text}}
				for sink := range 8 {
					j.Waits = append(j.Waits, &reportv1.Wait{Shard: uint32(i), Sink: fmt.Sprint("sink", sink), Reason: "stranger", Error: text})
				}
			}
		}
	}
}

func TestTheWorstJobsAreListedUnlessOthersAreNamed(t *testing.T) {
	w := newWorld(6)
	w.addJobs(30, "")
	w.job("a0").Job.Holder.SinceMs = 0
	out := w.overview()
	if len(out.Jobs) != Worst || out.JobCount != 31 || out.Jobs[0].Name != "surge" || out.Jobs[0].Level != warning || out.Jobs[1].Level != fine {
		t.Errorf("%d of %d: %v", len(out.Jobs), out.JobCount, out.Jobs[:2])
	}
	last := w.node("a0").Status.Jobs[30].Job.Name
	if named := w.overview(last, "none").Jobs; len(named) != 1 || named[0].Name != last {
		t.Error(named)
	}
}

func TestAnOverviewTakesAtMost64KiB(t *testing.T) {
	calm := newWorld(1000)
	calm.addJobs(100, "")
	if text, err := protojson.Marshal(calm.overview()); err != nil || len(text) > MaxBytes || len(calm.overview().Jobs) != Worst {
		t.Errorf("without a fault: %d bytes as JSON, %v", len(text), err)
	}

	bad := newWorld(1000)
	bad.addJobs(100, Clip(strings.Repeat("é", 1000)))
	names := lists.Map(bad.node("a0").Status.Jobs[1:], func(j *reportv1.JobStatus) string { return j.Job.Name })
	for _, out := range []*watershedv1.OverviewResponse{bad.overview(), bad.overview(names...)} {
		if proto.Size(out) > MaxBytes || out.Answers[3].Counts["held"] != 1600 || len(out.Regions[1].States) != 1000 || len(out.Jobs) == 0 {
			t.Errorf("with all faults: %d bytes, %d jobs, %v", proto.Size(out), len(out.Jobs), out.Answers[3].Counts)
		}
	}

	wide := newWorld(1024)
	for i := range 61 {
		wide.add(fmt.Sprint("region-", i), 64)
	}
	if out := wide.overview(); proto.Size(out) > MaxBytes || len(out.Regions[0].States) != 1024 || !strings.Contains(fmt.Sprint(out.Unknown), "too many") {
		t.Errorf("with 64 regions: %d bytes, %v", proto.Size(out), out.Unknown)
	}
}

// A report may come from another build.
func FuzzAnyReportIsSummedUp(f *testing.F) {
	for _, fault := range faults {
		w := newWorld(6)
		fault.change(w)
		b, _ := proto.Marshal(w.region("a"))
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		w := newWorld(6)
		if proto.Unmarshal(b, w.Regions[0]) != nil {
			return
		}
		for _, out := range []proto.Message{w.overview(), Events(w.Regions, 0, 10), &watershedv1.FiguresResponse{Figures: Figures(w.Regions, false)}} {
			if _, err := proto.Marshal(out); err != nil {
				t.Fatal(err)
			}
		}
	})
}
