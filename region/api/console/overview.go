package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	overviewEvents   = 5 // the newest
	overviewFindings = 8 // of each answer, the worst
)

// The figures that the sparklines show.
const (
	recordsFigure = "records_per_second"
	behindFigure  = "behind_seconds"
)

// questions gives each of the overview's questions a label, and the page that says more.
var questions = map[string]section{
	"serving":   {"Regions", nodesPath},
	"late":      {"Results", Prefix + "jobs"},
	"apart":     {"Replication", "#links"},
	"decisions": {"Decisions", decisionsPath},
	"changes":   {"Changes", eventsPath},
}

type overviewPage struct {
	Answers []answerLine
	Unknown []string
	Picture picture
	Regions []regionRow
	Holders []string  // the regions that hold data
	Links   []linkRow // one for each holder
	Traffic []trafficRow
	Events  []eventRow

	Checkpoints bool // the node's own region can take one
}

type answerLine struct {
	*watershedv1.Answer
	Label, Path string
	Shown       []*watershedv1.Finding
	Count       uint32 // of all findings
}

type regionRow struct {
	*watershedv1.RegionOverview
	State        badge
	Up           int // nodes
	Shards       uint32
	Behind       string // the furthest of its links
	Records, Lag sparkline
}

// linkRow says how far a region is behind each holder. Its own cell is nil.
type linkRow struct {
	Region string
	Cells  []*linkCell
}

// trafficRow says what a region receives from a peer for one job.
type trafficRow struct{ Region, Peer, Job, Rate, Backlog string }

type linkCell struct {
	State  badge
	Detail string
}

func (v *visit) overview() (*watershedv1.OverviewResponse, error) {
	return watershedv1.NewOverviewServiceClient(v.api).Overview(v.ctx, &watershedv1.OverviewRequest{})
}

func loadOverview(v *visit) (view, error) {
	o, err := v.overview()
	if err != nil {
		return view{}, err
	}
	p := overviewPage{Answers: lists.Map(o.Answers, newAnswerLine), Unknown: o.Unknown, Picture: newPicture(o), Holders: holders(o),
		Events: lists.Map(o.Events[:min(len(o.Events), overviewEvents)], newEventRow)}
	figures, err := watershedv1.NewOverviewServiceClient(v.api).Figures(v.ctx,
		&watershedv1.FiguresRequest{Names: []string{recordsFigure, behindFigure}})
	if err != nil {
		p.Unknown = append(p.Unknown, "The last 15 minutes are not known: "+status.Convert(err).Message())
	}
	trim(figures.GetFigures())
	for _, r := range o.Regions {
		p.Regions = append(p.Regions, newRegionRow(o, r, figures.GetFigures()))
		if r.Name == o.Region {
			p.Checkpoints = !r.Witness && !r.NoCheckpoints
		}
	}
	for _, region := range p.Holders {
		p.Traffic = append(p.Traffic, trafficRows(o, region)...)
		p.Links = append(p.Links, linkRow{region, lists.Map(p.Holders, func(peer string) *linkCell {
			return newLinkCell(findLink(o, region, peer))
		})})
	}
	contents := plural(o.JobCount-o.OtherGenerations, "job") + " · " + plural(o.TableCount, "table")
	if o.JobCount+o.TableCount == 0 && len(o.Unknown) > 0 { // the nodes that would report them may be those that are left out
		contents = "jobs and tables not known"
	}
	lead := fmt.Sprintf("%s · %s · %s", plural(len(o.Regions), "region"), plural(o.Shards, "shard"), contents)
	return view{Title: "Overview", Lead: lead, Data: p}, nil
}

// trim drops the time before any figure was known, so that the lines of a young deployment fill their room.
func trim(figures []*watershedv1.Figure) {
	steps := 12 // at least
	for _, f := range figures {
		if first := slices.IndexFunc(f.Values, func(v float32) bool { return v >= 0 }); first >= 0 {
			steps = max(steps, len(f.Values)-first)
		}
	}
	for _, f := range figures {
		f.Values = f.Values[max(0, len(f.Values)-steps):]
	}
}

// holders returns the names of the regions that hold data.
func holders(o *watershedv1.OverviewResponse) (names []string) {
	for _, r := range o.Regions {
		if !r.Witness {
			names = append(names, r.Name)
		}
	}
	return names
}

func newAnswerLine(a *watershedv1.Answer) answerLine {
	q := questions[a.Question]
	line := answerLine{Answer: a, Label: cmp.Or(q.Name, a.Question), Path: q.Path, Shown: a.Findings[:min(len(a.Findings), overviewFindings)]}
	for _, n := range a.Counts {
		line.Count += n
	}
	if len(line.Shown) == 1 && line.Shown[0].Command == "" { // the line says it all
		line.Shown = nil
	}
	if a.Question == "serving" || a.Question == "late" {
		line.Path = cmp.Or(subjectPath(a.About), q.Path)
	}
	return line
}

// subjectPath returns the page that says most about a subject, or "".
func subjectPath(s *watershedv1.Subject) string {
	switch {
	case s.GetJob() != "":
		return Prefix + "jobs/" + url.PathEscape(s.Job)
	case s.GetPeer() != "":
		return "/#links"
	case s.GetNode() != "":
		return nodesPath + "#" + url.PathEscape(s.Region+"/"+s.Node)
	case len(s.GetShards()) == 1:
		return fmt.Sprintf("%s/%d", shardsPath, s.Shards[0])
	case len(s.GetShards()) > 1:
		return shardsPath
	case s.GetRegion() != "":
		return nodesPath + "#" + url.PathEscape(s.Region)
	}
	return ""
}

func newRegionRow(o *watershedv1.OverviewResponse, r *watershedv1.RegionOverview, figures []*watershedv1.Figure) regionRow {
	series := func(name string) []float32 {
		f, _ := lists.Find(figures, func(f *watershedv1.Figure) bool { return f.Name == name && f.Region == r.Name })
		return f.GetValues()
	}
	row := regionRow{RegionOverview: r, State: regionState(r), Up: lists.Count(r.Nodes, (*watershedv1.NodeOverview).GetUp), Shards: o.Shards,
		Records: newSparkline("Recent records a second", series(recordsFigure), 10),
		Lag:     newSparkline("Recent lag", series(behindFigure), 5)}
	if own := lists.Filter(o.Links, func(l *watershedv1.RegionLink) bool { return l.Region == r.Name }); len(own) > 0 {
		row.Behind = lag(slices.MaxFunc(own, compareLinks))
	}
	return row
}

func regionState(r *watershedv1.RegionOverview) badge {
	switch {
	case r.Note != "":
		return badge{r.Level, "No answer"}
	case r.Level == critical:
		return badge{critical, "Failing"}
	case r.Level == warning:
		return badge{warning, "At risk"}
	case r.Level == unknown:
		return badge{unknown, "Not known"}
	case r.Stage == "leaving":
		return badge{busy, "Leaving"}
	case r.Stage == "added":
		return badge{busy, "Not admitted"}
	case r.Witness:
		return badge{fine, "Voting"}
	}
	return badge{fine, "Serving"}
}

// findLink returns how far region is behind peer, or nil.
func findLink(o *watershedv1.OverviewResponse, region, peer string) *watershedv1.RegionLink {
	l, _ := lists.Find(o.Links, func(l *watershedv1.RegionLink) bool { return l.Region == region && l.Peer == peer })
	return l
}

// compareLinks orders links from the one that says least to the worst.
func compareLinks(a, b *watershedv1.RegionLink) int {
	states := []string{"up", "behind", "down"}
	return cmp.Or(cmp.Compare(slices.Index(states, a.GetState()), slices.Index(states, b.GetState())), cmp.Compare(a.GetBehindMs(), b.GetBehindMs()))
}

func lag(l *watershedv1.RegionLink) string {
	if l.GetState() == unknown || l.GetBehindMs() < 0 {
		return "Not known"
	}
	return span(l.GetBehindMs())
}

func linkState(l *watershedv1.RegionLink) badge {
	switch l.GetState() {
	case "up":
		return badge{fine, lag(l)}
	case "behind":
		return badge{warning, lag(l)}
	case "down":
		return badge{critical, "Down"}
	}
	return badge{unknown, "Not known"}
}

func newLinkCell(l *watershedv1.RegionLink) *linkCell {
	if l == nil {
		return nil
	}
	cell := &linkCell{State: linkState(l)}
	if l.State == "down" {
		cell.Detail = "silent for " + span(l.SilentMs)
	} else if l.State != unknown && l.RecordsBehind >= 0 {
		cell.Detail = plural(l.RecordsBehind, "record")
	}
	if t := l.Traffic; l.State == "behind" && cell.Detail != "" && t.GetBacklogBytes() > 0 {
		cell.Detail += ", " + size(t.GetBacklogBytes())
		if t.CatchUpMs != nil {
			cell.Detail += ", about " + span(t.GetCatchUpMs()) + " left"
		}
	}
	return cell
}

func trafficRows(o *watershedv1.OverviewResponse, region string) (rows []trafficRow) {
	for _, l := range lists.Filter(o.Links, func(l *watershedv1.RegionLink) bool { return l.Region == region }) {
		for _, j := range l.Traffic.GetJobs() {
			row := trafficRow{region, l.Peer, j.Job, size(j.BytesPerSecond) + "/s", "Not known"}
			if l.Traffic.BacklogBytes != nil {
				row.Backlog = size(j.BacklogBytes)
			}
			rows = append(rows, row)
		}
	}
	return rows
}
