package service

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// withheld stands for a reason that is not about one job, and may quote data or name what is not the caller's.
const withheld = "the reason is only for those who may read it"

// narrow answers a call that all teams share, and leaves out what is not the caller's.
func (g *grants) narrow(ctx context.Context, in any, next grpc.UnaryHandler) (any, error) {
	answer, err := next(ctx, in)
	if err != nil {
		return nil, err
	}
	switch out := answer.(type) {
	case *watershedv1.OverviewResponse, *watershedv1.EventsResponse, *watershedv1.ReadinessResponse: // made of narrowed reports
	case *watershedv1.CostsResponse, *watershedv1.QueriesResponse: // their methods narrow what callers share
	case *watershedv1.CallerResponse, *watershedv1.FiguresResponse, *watershedv1.OwnershipResponse: // about no job or table
	case *watershedv1.TopologyResponse:
		return g.narrowTopology(out), nil
	case *watershedv1.ListJobsResponse:
		again := in.(*watershedv1.ListJobsRequest)
		out.Jobs, again.After = g.page(out.Jobs, out.More, again.GetWithUnreadable())
		if again.After != nil {
			return g.narrow(ctx, again, next)
		}
	case *watershedv1.SourcesResponse:
		return out, g.narrowSources(ctx, out, next)
	case *watershedv1.ListTablesResponse:
		out.Tables = lists.Filter(out.Tables, func(t *watershedv1.Table) bool { return g.Has(secure.Reader, access.Tables, t.GetName()) })
	case *watershedv1.ListCatalogResponse: // its method pages only what the caller may read
	case *watershedv1.ConflictsResponse:
		out.Conflicts = lists.Filter(out.Conflicts, g.narrowConflict)
	case *watershedv1.DefaultsResponse:
		out.Jobs = lists.Filter(out.Jobs, g.seesJob)
		out.Folds = lists.Filter(out.Folds, g.seesJob)
	default:
		return nil, errNoRule
	}
	return answer, nil
}

// page returns the caller's jobs of a page, redacted. withUnreadable adds those that a grant on the deployment shows. Clients go on after a
// page's last name, so one that becomes empty must be replaced by the page after skip.
func (g *grants) page(all []*watershedv1.Job, more, withUnreadable bool) (own []*watershedv1.Job, skip *string) {
	own = lists.Filter(all, func(j *watershedv1.Job) bool {
		if withUnreadable && g.seesAll() {
			return true
		}
		if l := j.GetLineage(); l != nil {
			return g.Has(secure.Reader, access.Jobs, l.GetJob())
		}
		return g.hasJob(secure.Reader, j.GetName())
	})
	if len(own) == 0 && len(all) > 0 && more {
		return nil, new(all[len(all)-1].GetName())
	}
	return lists.Map(own, func(j *watershedv1.Job) *watershedv1.Job { return redact.Message(g.clearanceOfJob(j), j) }), nil
}

func (g *grants) narrowSources(ctx context.Context, out *watershedv1.SourcesResponse, next grpc.UnaryHandler) error {
	for i, r := range out.GetRegions() {
		if ends := r.GetEnds(); ends != nil {
			ends.Logs = lists.Filter(ends.Logs, func(p *watershedv1.SourcePoint) bool { return g.Sees(access.Topics, p.GetTopic()) })
		}
		again := &watershedv1.SourcesRequest{Region: r.GetRegion()}
		r.Jobs, again.After = g.page(r.Jobs, r.More, true)
		if again.After == nil {
			continue
		}
		rest, err := g.narrow(ctx, again, next)
		if err != nil {
			return err
		}
		copy(out.Regions[i:i+1], rest.(*watershedv1.SourcesResponse).GetRegions())
	}
	return nil
}

// narrowConflict reports whether the caller sees a lost write, and withholds its content from one who may not read it.
func (g *grants) narrowConflict(c *watershedv1.Conflict) bool {
	c.Payload = nil // it names a session, which may write other tables too
	if c.GetOperation() != workflow.CatalogOperation && g.Has(secure.Reader, access.Tables, c.GetTable()) {
		return true
	}
	c.Key = &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: "(key and values are withheld)"}}
	c.Value = nil
	c.Before = nil
	withhold(&c.Reason)
	return g.seesAll()
}

// narrowTopology returns a topology without the texts that may name any job's sources or keys.
func (g *grants) narrowTopology(t *watershedv1.TopologyResponse) *watershedv1.TopologyResponse {
	t = proto.CloneOf(t)
	for _, r := range t.GetRegions() {
		for _, n := range r.GetNodes() {
			withholdDamage(n.GetDamaged())
		}
		for _, s := range r.GetShards() {
			for _, lag := range s.GetLag() {
				g.narrowTraffic(lag.Traffic)
				if g.seesAll() {
					lag.Unproved = redact.Text(lag.Unproved, redact.Records)
				} else {
					withhold(&lag.Unproved)
				}
			}
		}
	}
	return t
}

func (g *grants) narrowTraffic(t *watershedv1.PeerTraffic) {
	if t != nil {
		t.Jobs = lists.Filter(t.Jobs, func(j *watershedv1.JobTraffic) bool { return g.seesJob(j.GetJob()) })
	}
}

func withhold(reason *string) {
	if *reason != "" {
		*reason = withheld
	}
}

func withholdDamage(all []*watershedv1.Damage) {
	for _, d := range all {
		withhold(&d.What)
	}
}

func (g *grants) seesAll() bool { return g.Has(secure.Reader, access.Deployment, "") }

func (g *grants) seesJob(name string) bool { return g.seesAll() || g.hasJob(secure.Reader, name) }

// reports returns the reports of a deployment that has only what the caller sees. No sentence or count that is made of them can tell
// of the rest.
func (g *grants) reports(all []*reportv1.RegionReport) []*reportv1.RegionReport {
	if g == nil {
		return all
	}
	all = lists.Map(all, proto.CloneOf)
	for _, r := range all {
		for _, n := range r.GetNodes() {
			n.Events = lists.Filter(n.Events, g.narrowEvent)
			if n.LastCall != nil && !g.narrowEvent(n.LastCall) {
				n.LastCall = nil
			}
			if st := n.GetStatus(); st != nil {
				st.Jobs = g.narrowJobs(st.Jobs)
				st.Tables = lists.Filter(st.Tables, func(t *watershedv1.TableOverview) bool { return g.Sees(access.Tables, t.GetName()) })
				for _, l := range st.Links {
					g.narrowTraffic(l.Traffic)
				}
				withholdDamage(st.GetDamaged())
				if len(st.Kafka) > 0 && !g.seesAll() { // it may name brokers, the nodes' login and any topic
					st.Kafka = []string{withheld}
				}
			}
			if trial := n.GetTrial(); trial != nil {
				trial.Obstacles = lists.Filter(trial.Obstacles, g.seesObstacle)
				trial.Groups = lists.Filter(trial.Groups, func(c *watershedv1.ConsumerGroup) bool { return g.Sees(access.Topics, c.GetTopic()) })
			}
		}
	}
	return all
}

// narrowJobs returns the jobs of a report that the caller sees, redacted.
func (g *grants) narrowJobs(all []*reportv1.JobStatus) (seen []*reportv1.JobStatus) {
	for _, j := range all {
		if name := j.GetJob().GetName(); g.seesJob(name) {
			seen = append(seen, redact.Message(g.clearance(name), j))
		}
	}
	return seen
}

// narrowEvent reports whether the caller sees an event, and withholds its error from one who may not read its job's records or its table.
func (g *grants) narrowEvent(e *watershedv1.Event) bool {
	about := e.GetAbout()
	if about.GetJob() != "" && g.hasJob(secure.Reader, about.GetJob()) {
		if g.clearance(about.GetJob()).Level < redact.Records { // an event does not tell a refusal from a store's failure
			e.Error = redact.Text(e.Error, redact.Records)
		}
		return true
	}
	if about.GetTable() != "" && g.Has(secure.Reader, access.Tables, about.GetTable()) {
		return true
	}
	ofDeployment := access.Methods["/watershed.v1."+e.GetMethod()].On == access.Deployment
	if !ofDeployment || !g.seesAll() {
		withhold(&e.Error)
	}
	ofAll := (e.GetMethod() == "" || ofDeployment) && about.GetJob()+about.GetTable()+about.GetSource() == ""
	return (ofAll && e.GetKind() != "access") || g.seesAll()
}

func (g *grants) seesObstacle(o *watershedv1.Obstacle) bool {
	if o.GetJob() != "" {
		return g.seesJob(o.GetJob())
	}
	topic := o.GetSubject()[strings.IndexByte(o.GetSubject(), '/')+1:] // a mirror's is REGION/TOPIC
	return topic == "" || g.Sees(access.Topics, topic)
}
