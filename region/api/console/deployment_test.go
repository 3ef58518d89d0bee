package console

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// deploymentPages are the addresses of the pages about the deployment.
var deploymentPages = []string{"/", shardsPath, shardsPath + "/1", nodesPath, decisionsPath, eventsPath, queriesPath, checkpointsPath}

func before(d time.Duration) int64 { return time.Now().Add(-d).UnixMilli() }

// healthy returns a deployment in which all is fine. The regions with data own the shards in turn, and a witness follows them.
func healthy(shards int, regions ...string) *watershedv1.OverviewResponse {
	if regions == nil {
		regions = []string{"us-east", "eu-west", "ap-south"}
	}
	o := &watershedv1.OverviewResponse{Deployment: "rides", Region: "us-east", Node: "us-east-0", Shards: uint32(shards), JobCount: 4, TableCount: 2}
	for i, name := range regions {
		o.Regions = append(o.Regions, healthyRegion(name, shards, 3))
		o.Regions[i].RecordsPerSecond = 18400 / float64(i+1)
		for j, peer := range regions {
			if i != j {
				o.Links = append(o.Links, &watershedv1.RegionLink{Region: name, Peer: peer, State: "up", BehindMs: int64(40 + 45*(i+j)), RecordsBehind: int64(90 * j)})
			}
		}
	}
	o.Regions = append(o.Regions, healthyRegion("arbiter", shards, 1))
	o.Regions[len(regions)].Witness = true
	for shard := range shards {
		o.Owners = append(o.Owners, int32(shard%len(regions)))
		o.Regions[shard%len(regions)].Owned++
	}
	for _, a := range [][2]string{{"serving", "All regions serve, and each would survive the loss of a node."}, {"late", "No result is late."},
		{"apart", "The regions are at most 175 ms apart."}, {"decisions", "Nothing waits for a decision."}, {"changes", "3 changes in the last hour, by ops."}} {
		o.Answers = append(o.Answers, &watershedv1.Answer{Question: a[0], Level: fine, Text: a[1]})
	}
	o.Events = []*watershedv1.Event{
		{TimeMs: before(3 * time.Minute), Node: "us-east-0", Kind: "owner", Text: "eu-west owns shard 1.", About: &watershedv1.Subject{Shards: []uint32{1}}},
		{TimeMs: before(4 * time.Minute), Node: "us-east-0", Kind: "call", Text: "ops flipped shard 1 to eu-west.", Who: "ops", From: "10.0.4.7", Method: "ClusterService/Flip"},
		{TimeMs: before(41 * time.Minute), Node: "us-east-1", Kind: "call", Text: "deploy applied job surge.", Who: "deploy", From: "10.0.4.9", Method: "JobService/Apply",
			Error: "the job has changed its meaning", About: &watershedv1.Subject{Job: "surge"}},
	}
	return o
}

func healthyRegion(name string, shards, nodes int) *watershedv1.RegionOverview {
	r := &watershedv1.RegionOverview{Name: name, Stage: "member", Level: fine, States: strings.Repeat(".", shards), Led: uint32(shards), Replication: uint32(nodes)}
	for i := range nodes {
		r.Nodes = append(r.Nodes, &watershedv1.NodeOverview{Id: fmt.Sprint(name, "-", i), Up: true, State: "active", Zone: string(rune('a' + i)),
			Grpc: fmt.Sprintf("10.0.0.%d:7401", i+1), Http: fmt.Sprintf("10.0.0.%d:7402", i+1), Leads: uint32(shards / nodes), Replicas: uint32(shards),
			Version: "v1.2.0", StartedMs: before(70 * time.Hour), DiskFreeBytes: 412 << 30, DiskReservedBytes: 1 << 30, MemoryBytes: 1900 << 20, Cores: 0.84,
			TlsMode: "require", CertificateEndsMs: before(-1500 * time.Hour), Limits: []*watershedv1.LimitUse{{Name: "calls", Used: 120, Limit: 1000}}})
	}
	return r
}

// troubled returns a deployment that has lost ap-south and a node, and in which every kind of decision waits.
func troubled(shards int) *watershedv1.OverviewResponse {
	o := healthy(shards)
	o.Regions[2] = &watershedv1.RegionOverview{Name: "ap-south", Note: "does not answer", Level: critical, Owned: o.Regions[2].Owned}
	o.Unknown = []string{"Region ap-south does not answer.", "Node us-east-2 of us-east does not answer."}
	us := o.Regions[0]
	us.Level, us.States, us.Nodes[1].Damaged = warning, "DMFS"+us.States[4:], 1
	us.Nodes[2] = &watershedv1.NodeOverview{Id: "us-east-2", State: "draining", Grpc: "10.0.0.3:7401", Note: "does not answer"}
	o.Owners[shards-1] = -1
	for _, l := range o.Links {
		switch {
		case l.Region == "ap-south":
			l.State = unknown
		case l.Peer == "ap-south":
			l.State, l.SilentMs, l.BehindMs = "down", 48_000, 48_000
		case l.Region == "eu-west":
			l.State, l.BehindMs, l.RecordsBehind = "behind", 7400, 120_400
			l.Traffic = &watershedv1.PeerTraffic{BacklogBytes: new(int64(48 << 20)), CatchUpMs: new(int64(24_000)),
				Jobs: []*watershedv1.JobTraffic{{Job: "surge", BytesPerSecond: 2 << 20, BacklogBytes: 48 << 20}}}
		}
	}
	find := func(answer int, kind, level, text, command string, about *watershedv1.Subject) {
		a := o.Answers[answer]
		if a.Level == fine {
			a.Level, a.Text, a.About, a.Counts = level, text, about, map[string]uint32{}
		}
		a.Counts[kind]++
		a.Findings = append(a.Findings, &watershedv1.Finding{Kind: kind, Level: level, Text: text, Command: command, About: about, SinceMs: before(time.Minute)})
	}
	find(0, "region", critical, "ap-south does not answer.", "watershed owner force --to us-east --all", &watershedv1.Subject{Region: "ap-south"})
	find(0, "node", warning, "us-east-2 is down.", "", &watershedv1.Subject{Region: "us-east", Node: "us-east-2"})
	find(1, "watermark", warning, "surge is 2 min late, and waits for ap-south/rides/3.", "", &watershedv1.Subject{Job: "surge"})
	find(2, "link", critical, "us-east has not heard from ap-south for 48 s.", "", &watershedv1.Subject{Region: "us-east", Peer: "ap-south"})
	find(3, "conflict", warning, "1 lost write waits in the ledger of us-east.", "watershed conflicts list", nil)
	find(3, "source", critical, "us-east/rides/3 has stopped: its log was replaced.", "watershed source seal us-east/rides/3", &watershedv1.Subject{Source: "us-east/rides/3"})
	find(3, "replica", critical, "us-east-1 has a damaged replica of shard 0.", "watershed shard rebuild --node us-east-1", &watershedv1.Subject{Region: "us-east", Node: "us-east-1"})
	find(3, "held", critical, "Rows of surge are held: the sink has a cursor of another deployment.", "watershed job show surge", &watershedv1.Subject{Job: "surge"})
	find(3, "resync", warning, "eu-west stays behind us-east in 2 shards.", "watershed region resync eu-west", &watershedv1.Subject{Region: "eu-west"})
	return o
}

// show makes the fake describe a deployment.
func (f *fake) show(o *watershedv1.OverviewResponse) {
	figures, topology, ownership := &watershedv1.FiguresResponse{}, &watershedv1.TopologyResponse{}, &watershedv1.OwnershipResponse{}
	for i, r := range lists.Filter(o.Regions, func(r *watershedv1.RegionOverview) bool { return r.Note == "" }) {
		for name, level := range map[string]float64{recordsFigure: r.RecordsPerSecond, behindFigure: 0.2} {
			figure := &watershedv1.Figure{Name: name, Region: r.Name}
			for step := range 180 {
				figure.Values = append(figure.Values, float32(level*(1+math.Sin(float64(step)/14+float64(i))/4+math.Sin(float64(step))/20)))
			}
			figures.Figures = append(figures.Figures, figure)
		}
		topology.Regions = append(topology.Regions, &watershedv1.Region{Name: r.Name,
			Nodes: lists.Map(r.Nodes, func(n *watershedv1.NodeOverview) *watershedv1.Node { return &watershedv1.Node{Id: n.Id, Up: n.Up} }),
			Shards: []*watershedv1.Shard{{Shard: 1, Leader: r.Nodes[0].Id, Term: 4, AppliedIndex: 1_204_511, Voters: lists.Map(r.Nodes, (*watershedv1.NodeOverview).GetId),
				Lag: []*watershedv1.PeerLag{{Region: "ap-south", Reachable: true, RecordsBehind: 12}}}}})
		ownership.Regions = append(ownership.Regions, &watershedv1.ShardOwnership{Region: r.Name, Owner: "eu-west", Epoch: 3<<16 | 2,
			Standing: map[bool]string{true: "owning", false: "following"}[r.Name == "eu-west"], LeaseMs: 4200, Last: 1812, Confirmed: 1810})
	}
	f.answer("OverviewService/Overview", o)
	f.answer("OverviewService/Events", &watershedv1.EventsResponse{Events: o.Events, More: true, Unknown: o.Unknown})
	f.answer("OverviewService/Figures", figures)
	f.answer("OverviewService/Queries", &watershedv1.QueriesResponse{Queries: []*watershedv1.RunningQuery{
		{Node: "us-east-1", Id: 7, Kind: "sql", StartedMs: before(40 * time.Second), Who: "ana", From: "10.0.4.7:50112", Sql: "SELECT city, sum(n) FROM surge GROUP BY 1"},
		{Node: "us-east-0", Id: 3, Kind: "watch", StartedMs: before(time.Hour), From: "10.0.4.9:40210", Job: "surge"},
	}})
	f.answer("ClusterService/Checkpoints", &watershedv1.CheckpointsResponse{Place: "s3://rides", Problems: []string{"cut 6 can't be read"},
		Checkpoints: []*watershedv1.Checkpoint{{Id: 7, TimeMs: before(time.Hour)}, {Id: 8, TimeMs: before(time.Minute), Bytes: 5 << 20}, {Id: 2, Savepoint: "before-upgrade"}}})
	f.answer("ClusterService/Topology", topology)
	f.answer("ClusterService/Ownership", ownership)
	f.answer("ClusterService/Conflicts", &watershedv1.ConflictsResponse{Conflicts: []*watershedv1.Conflict{{Id: "3-2@1-17", Regions: []string{"us-east"},
		Table: "drivers", Key: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: "driver-17"}}, Operation: "put", Value: []byte("free"), ValueBytes: 4,
		TimeMs: before(time.Minute)}}})
}
