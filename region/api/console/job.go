package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/jobview"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// What the page of a job shows at most.
const (
	sourcesAPage  = 16
	shownWarnings = 10
	shownFile     = 16_000 // characters
)

// jobPage is the data of job.html, for a job, one of its generations, or a pipe.
type jobPage struct {
	jobview.Shown
	outline
	Pipe     bool
	Summary  *watershedv1.JobOverview // nil if the node has none
	Notices  []badge
	Open     []string // why windows are open
	Rows     *liveRows
	Listed   []listedSource
	Page     sourcePage
	Of       string // the job that this is a generation of, or its own name
	Replayed replayProgress
	History  jobHistory

	sources []*watershedv1.JobSource
}

type listedSource struct {
	jobview.Source
	Rate  string // records a second; not known until the page was loaded twice
	Holds bool   // the watermark
}

// sourcePage says which sources are listed, counted from 1, and links to the others.
type sourcePage struct {
	First, Last    int
	Previous, Next string
}

// replayProgress is how far the generation is to which nobody has switched yet.
type replayProgress struct {
	Name, Text string
	Done, All  uint64 // records
}

// showJob returns the job or the pipe of a name.
func (v *visit) showJob(ctx context.Context, name string) (*watershedv1.ShowJobResponse, error) {
	in := &watershedv1.ShowJobRequest{Name: name, OmitPoints: true}
	answer, err := watershedv1.NewJobServiceClient(v.api).Show(ctx, in)
	if status.Code(err) == codes.NotFound {
		if pipe, err := watershedv1.NewPipeServiceClient(v.api).Show(ctx, in); status.Code(err) != codes.NotFound {
			return pipe, err
		}
	}
	return answer, err
}

func loadJob(v *visit) (view, error) {
	name := strict.JobName(v.PathValue("name"))
	var o *watershedv1.OverviewResponse
	var calls sync.WaitGroup
	defer calls.Wait()
	calls.Go(func() { o, _ = v.jobOverviews(name) }) // without it, the page says that rates are not known
	answer, err := v.showJob(v.ctx, name)
	if err != nil {
		return view{}, err
	}
	j := answer.GetJob()
	p := &jobPage{Shown: jobview.NewShown(answer), outline: v.remembered.outline(j), Pipe: j.GetPipe(), Of: cmp.Or(j.GetLineage().GetJob(), name)}
	p.sources = j.GetSources()
	calls.Go(func() { p.Replayed = v.replayProgress(p.Lineage, j) })
	var costs *watershedv1.CostsResponse
	var noCosts, noEvents []string
	calls.Go(func() { costs, noCosts = v.costs(name) })
	calls.Go(func() { p.History.Events, noEvents = v.eventsOf(p.Of) })
	if j.GetColumns() != nil {
		p.Rows = v.liveRows(answer, p.step)
	}
	calls.Wait()
	p.Cost, p.History.Trends = jobview.NewCosts(costs)[name], newTrends(costs)
	p.History.Unknown = slices.Compact(slices.Sorted(slices.Values(slices.Concat(noCosts, noEvents))))
	p.Summary, _ = lists.Find(o.GetJobs(), func(s *watershedv1.JobOverview) bool { return s.GetName() == name })
	var open jobview.OpenWindows
	if !p.Pipe {
		open = jobview.NewOpenWindows(answer)
		p.Open = lists.Map(lists.Map(open.Lines(), p.nameLastStage), sentence)
	}
	p.addNotices(open.Cut)
	p.listSources(v, v.remembered.rates(j, time.Now()), open)
	return view{Title: name, Lead: p.lead(v.node.Region), Data: p}, nil
}

func (p *jobPage) lead(region string) string {
	kind := "A job"
	if p.Pipe {
		kind = "A pipe"
	} else if p.Of != p.Name {
		kind = "A generation of the job " + p.Of
	}
	if placement := p.Placement(); placement != "" {
		kind += " with " + placement
	}
	lead := kind + ", as " + region + " sees it."
	if p.Rescale != nil {
		lead += " " + sentence(p.Rescale.String()) + "."
	}
	if a := p.Autoscale; a != nil && !a.IsStuck() {
		lead += " " + sentence(a.Line()) + "."
	}
	return lead
}

// addNotices puts the sentence about the cut or the watermark first, and then what is wrong.
func (p *jobPage) addNotices(cut *jobview.Cut) {
	if cut.IsHeld() {
		p.Notices = []badge{{warning, sentence(cut.Sentence())}}
	} else if text := p.Summary.GetText(); text != "" {
		p.Notices = []badge{{p.Summary.GetLevel(), text}}
	} else if len(p.Open) > 0 {
		p.Notices = []badge{{unknown, strings.Join(p.Open, "\n")}}
	}
	var wrong []badge
	for _, s := range p.Stalls {
		wrong = append(wrong, badge{critical, sentence(strings.Join(jobview.StallLines([]jobview.Stall{s}), "\n"))})
	}
	for _, r := range p.Repairs {
		wrong = append(wrong, badge{warning, sentence(r.Line())})
	}
	if a := p.Autoscale; a != nil && a.IsStuck() {
		wrong = append(wrong, badge{warning, sentence(a.Line())})
	}
	for _, w := range p.AllWarnings() {
		wrong = append(wrong, badge{warning, sentence(w)})
	}
	if more := len(wrong) - shownWarnings; more > 0 {
		wrong = append(wrong[:shownWarnings], badge{warning, fmt.Sprintf("And %s more: watershed %s show lists all.", count(more), p.Kind())})
	}
	p.Notices = append(p.Notices, wrong...)
	for i := range p.Notices {
		p.Notices[i].Text = p.nameLastStage(p.Notices[i].Text)
	}
}

// listSources lists one page of sources. If there are several, those that need attention come first.
func (p *jobPage) listSources(v *visit, rates []float64, open jobview.OpenWindows) {
	holds := map[string]bool{}
	for _, h := range open.WaitsFor {
		holds[h.Source] = true
	}
	for i, s := range p.Sources {
		p.Listed = append(p.Listed, listedSource{Source: s, Rate: "–", Holds: holds[s.Name()]})
		if rates != nil {
			p.Listed[i].Rate = rate(rates[i])
		}
	}
	if len(p.Listed) <= sourcesAPage {
		return
	}
	slices.SortStableFunc(p.Listed, func(a, b listedSource) int { return cmp.Compare(b.urgency(), a.urgency()) })
	from, _ := strconv.Atoi(v.Form.Get("sources"))
	from = max(min(from, len(p.Listed)-1), 0)
	p.Listed = p.Listed[from:min(from+sourcesAPage, len(p.Listed))]
	p.Page = sourcePage{First: from + 1, Last: from + len(p.Listed)}
	if from > 0 {
		p.Page.Previous = v.with("sources", strconv.Itoa(max(from-sourcesAPage, 0)))
	}
	if p.Page.Last < len(p.Sources) {
		p.Page.Next = v.with("sources", strconv.Itoa(p.Page.Last))
	}
}

// with returns the page's address with one parameter set.
func (v *visit) with(name, value string) string {
	query := maps.Clone(v.Form)
	query.Set(name, value)
	return (&url.URL{Path: v.URL.Path, RawQuery: query.Encode()}).String()
}

func (s listedSource) urgency() int {
	switch {
	case s.Stopped != "":
		return 2
	case s.Holds:
		return 1
	}
	return 0
}

// Badge shows the source's state, without the reason for a stop.
func (s listedSource) Badge() badge {
	switch state := s.State(); {
	case s.Stopped != "":
		return badge{critical, "Stopped"}
	case s.Troubled && !s.Paused:
		return badge{warning, "Waiting"}
	case strings.HasPrefix(state, "running"):
		return badge{fine, sentence(state)}
	default:
		return badge{resting, sentence(state)}
	}
}

// replayProgress asks how far a job's replay is, unless it is the one that is shown.
func (v *visit) replayProgress(l jobview.Lineage, shown *watershedv1.Job) replayProgress {
	g, ok := l.Replay()
	if !ok {
		return replayProgress{}
	}
	j := shown
	if g.Name != shown.GetName() {
		ctx, cancel := context.WithTimeout(v.ctx, partWait)
		defer cancel()
		answer, err := v.showJob(ctx, g.Name)
		if err != nil {
			return replayProgress{Name: g.Name, Text: "Its progress is unknown: " + status.Convert(err).Message()}
		}
		j = answer.GetJob()
	}
	done, left := jobview.NewJob(j).Total().Events, j.GetProgress().GetRecordsLeft()
	if left <= 0 {
		return replayProgress{g.Name, sentence(jobview.Describe(j.GetProgress())), done, done}
	}
	// The rate of one answer covers less than a second, and is often 0.
	text, speed := plural(left, "record")+" left", 0.0
	for _, r := range v.remembered.rates(j, time.Now()) {
		speed += r
	}
	if speed > 0 {
		text += ", " + rate(speed) + " a second"
	}
	return replayProgress{g.Name, text, done, done + uint64(left)}
}

// Kind returns the word that commands have for it.
func (p *jobPage) Kind() string { return map[bool]string{false: "job", true: "pipe"}[p.Pipe] }

// Badge shows the job's state.
func (p *jobPage) Badge() badge { return stateBadge(p.State, cmp.Or(p.Summary.GetLevel(), fine)) }

// GenerationBadge shows the state of a generation.
func (p *jobPage) GenerationBadge(g jobview.Generation) badge { return stateBadge(g.State, fine) }

// Serves reports whether a generation has the next windows.
func (p *jobPage) Serves(g jobview.Generation) bool {
	timeline := p.Lineage.Timeline
	return len(timeline) > 0 && timeline[len(timeline)-1].Generation == g.Name
}

// Windows says which windows come from a generation.
func (p *jobPage) Windows(g jobview.Generation) (spans []string) {
	timeline := p.Lineage.Timeline
	for i, s := range timeline {
		var bounds []string
		if s.After != nil {
			bounds = append(bounds, "after "+*s.After)
		}
		if i+1 < len(timeline) && timeline[i+1].After != nil {
			bounds = append(bounds, "up to "+*timeline[i+1].After)
		}
		if s.Generation == g.Name {
			spans = append(spans, sentence(cmp.Or(strings.Join(bounds, ", "), "all")))
		}
	}
	return spans
}

// StageProgress returns how far a stage is, or nil if the job has only one.
func (p *jobPage) StageProgress(name string) *jobview.Stage {
	if s, ok := lists.Find(p.Stages, func(s jobview.Stage) bool { return s.Stage == name }); ok {
		return &s
	}
	return nil
}

// Waiting returns why rows wait for a sink.
func (p *jobPage) Waiting(s outlinedSink) []*watershedv1.WaitingRows {
	return lists.Filter(p.Summary.GetWaiting(), func(w *watershedv1.WaitingRows) bool { return w.GetSink() == s.outlet })
}

// FileHead returns the beginning of a long file, or all of a short one.
func (p *jobPage) FileHead() string { return shortened(p.File, shownFile) }

// SQLHead is FileHead for the SQL that the file was translated from.
func (p *jobPage) SQLHead() string { return shortened(p.SQL, shownFile) }

// outcomeShare is the part of a job's records that had one outcome.
type outcomeShare struct {
	Name, Level string
	Count       uint64
	From, Width float64 // in percent
	Latest      []jobview.LeftOut
}

// Outcomes says what became of the records.
func (p *jobPage) Outcomes() []outcomeShare {
	all := p.Total()
	shares := []outcomeShare{{Name: "Counted", Level: "busy", Count: all.Counted}, {Name: "Filtered", Level: unknown, Count: all.Filtered},
		{Name: "Late", Level: warning, Count: all.Late}, {Name: "Implausible", Level: warning, Count: all.Implausible},
		{Name: "Invalid", Level: critical, Count: all.Invalid}}
	if all.Expired > 0 {
		shares = append(shares, outcomeShare{Name: "Expired", Level: warning, Count: all.Expired})
	}
	if p.Pipe {
		shares = slices.Delete(shares, 2, 4)
		shares[0].Name = "Written"
	}
	from := 0.0
	for i := range shares {
		s := &shares[i]
		s.From, s.Width = from, 100*float64(s.Count)/float64(max(all.Events, 1))
		s.Latest = lists.Filter(p.LeftOut, func(l jobview.LeftOut) bool { return strings.EqualFold(l.Outcome, s.Name) })
		from += s.Width
	}
	return shares
}
