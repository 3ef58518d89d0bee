package rowdiff

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Request names what is compared. From and To bound the windows' starts as in a selection, and may be nil.
type Request struct {
	Old, New string
	From, To *int64
	Samples  int // of each kind
}

// Diff is the comparison of two generations.
type Diff struct {
	Result
	Old, New Side
	Nothing  string   // why no row was compared; "" if some were
	Notes    []string // what else a reader should know
}

// Side is one of the two: a generation, or a job's timeline.
type Side struct {
	Name    string
	Columns *watershedv1.Columns

	region             string // of a regional job, once either side has been read
	timeline           []byte
	start              int64 // windows that begin earlier lack rows or records
	horizon, watermark int64 // the highest and the lowest of the shards
	gap                int64 // of sessions; else 0
	corrected          bool  // closed windows still take records
}

// Generations compares two generations in the region that answers.
func Generations(ctx context.Context, c *client.Client, in Request) (*Diff, error) {
	d, err := describe(ctx, c, in.Old, in.New)
	if err == nil {
		err = d.look(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	if bytes.Equal(d.Old.timeline, d.New.timeline) {
		return nil, fmt.Errorf("%s and %s are the same version of the job, so there is nothing to compare", in.Old, in.New)
	}
	d.Nothing = d.incomparable()
	if d.Nothing != "" {
		return d, nil
	}
	if err := d.compare(ctx, c, in); errors.Is(err, ErrOrder) {
		return nil, fmt.Errorf("earlier windows of the job have different key columns: name one generation (version) of the job, or give --from to skip them: %w", err)
	} else if err != nil {
		return nil, err
	}
	d.explain()
	return d, nil
}

// describe finds both sides. A job's name beside the generation that serves it stands for the one that this has replaced: otherwise
// the new windows would be compared with themselves.
func describe(ctx context.Context, c *client.Client, old, next string) (*Diff, error) {
	b, err := c.ShowJobBriefly(ctx, next)
	if err != nil {
		return nil, err
	}
	if l := b.GetJob().GetLineage(); old == l.GetJob() {
		old = replacedBy(l, next)
	}
	a, err := c.ShowJobBriefly(ctx, old)
	if err != nil {
		return nil, err
	}
	return &Diff{Old: sideOf(old, a.GetJob()), New: sideOf(next, b.GetJob())}, nil
}

// replacedBy returns the name of the generation that a serving one has replaced, and else the job's.
func replacedBy(l *watershedv1.Lineage, name string) string {
	served := lists.Map(l.GetTimeline(), (*watershedv1.Segment).GetGeneration)
	if len(served) == 0 || served[len(served)-1] != name {
		return l.GetJob()
	}
	// After a correction of all windows it has no segment.
	replaced := lists.Filter(l.GetGenerations(), func(g *watershedv1.Generation) bool { return g.GetKeepUntilMs() != 0 })
	for _, other := range slices.Backward(slices.Concat(lists.Map(replaced, (*watershedv1.Generation).GetName), served)) {
		if other != name && other != "" {
			return other
		}
	}
	return l.GetJob()
}

func sideOf(name string, j *watershedv1.Job) Side {
	s := Side{Name: name, start: crdt.MinTime}
	l, first := j.GetLineage(), name
	if oldest, ok := lists.Find(l.GetTimeline(), func(s *watershedv1.Segment) bool { return s.GetGeneration() != "" }); ok && name == l.GetJob() {
		first = oldest.GetGeneration()
	} else if p := j.GetProgress(); p != nil && p.WholeFromMs != nil {
		s.start = p.GetWholeFromMs()
	}
	for _, g := range l.GetGenerations() {
		if g.GetName() == first && g.StartMs != nil {
			s.start = max(s.start, g.GetStartMs())
		}
	}
	if parsed, err := job.LoadJob(name, j.GetFile()); err == nil { // a later build may know more
		s.corrected = parsed.Last().Lateness > 0
		if parsed.Last().Window.Kind == keyspace.Session {
			s.gap = parsed.Last().Window.Size
		}
	}
	return s
}

// look asks for the columns, horizons and watermarks, by scans of no window.
func (d *Diff) look(ctx context.Context, c *client.Client) error {
	for _, s := range [...]*Side{&d.Old, &d.New} {
		sel := s.selection()
		sel.EndsAfterMs = new(int64(crdt.MaxTime))
		scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: sel})
		if err != nil {
			return err
		}
		for scan.Next() { // the summary follows the rows
		}
		if err := scan.Err(); err != nil {
			return err
		}
		s.Columns, s.horizon, s.watermark = scan.Columns(), crdt.MinTime, crdt.MaxTime
		if region := s.Columns.GetRegion(); region != "" { // both sides are read where the first has answered
			d.Old.region, d.New.region = region, region
		}
		for _, shard := range scan.Summary().GetShards() {
			s.horizon, s.watermark = max(s.horizon, shard.GetHorizonMs()), min(s.watermark, shard.GetWatermarkMs())
			s.timeline = shard.GetTimeline()
			if s.timeline == nil {
				s.timeline = shard.GetGeneration()
			}
		}
	}
	return nil
}

func (s *Side) selection() *watershedv1.Selection {
	return &watershedv1.Selection{Job: s.Name, Region: s.region, Timeline: s.timeline, OmitPoints: true, OnlyRetained: true}
}

// incomparable says why no row of one side can be matched with one of the other, or returns "".
func (d *Diff) incomparable() string {
	a, b := d.Old.Columns, d.New.Columns
	switch {
	case !slices.Equal(a.GetKey(), b.GetKey()):
		return fmt.Sprintf("%s has the key %v, and %s has %v", d.Old.Name, a.GetKey(), d.New.Name, b.GetKey())
	case a.GetOpaque() != b.GetOpaque():
		return "only one of them gives its rows opaque ids"
	case a.GetGlobal() != b.GetGlobal():
		return "only one of them has a global window"
	}
	for _, s := range [...]Side{d.Old, d.New} {
		if !a.GetGlobal() && s.watermark == crdt.MinTime {
			return s.Name + " has closed no window yet"
		}
	}
	return ""
}

// compare scans both sides. The watermarks were taken before the scans began and the horizons are taken after, so both scans have all
// windows between them.
func (d *Diff) compare(ctx context.Context, c *client.Client, in Request) error {
	w := Windows{crdt.MinTime, crdt.MinTime, crdt.MaxTime}
	global := d.New.Columns.GetGlobal()
	if !global {
		w.From, w.UpTo = max(d.Old.start, d.New.start), min(d.Old.watermark, d.New.watermark)
	}
	var scans [2]*client.Scan
	for i, s := range [...]*Side{&d.Old, &d.New} {
		sel := s.selection()
		sel.FromMs, sel.ToMs, sel.Closed = in.From, in.To, !global
		scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: sel})
		if err != nil {
			return err
		}
		defer scan.Close()
		scans[i] = scan
	}
	if err := d.look(ctx, c); err != nil {
		return err
	}
	for _, s := range [...]Side{d.Old, d.New} {
		if global || s.horizon == crdt.MinTime {
			continue
		}
		w.After = max(w.After, s.horizon)
		if s.gap > 0 { // a session that begins near the horizon may have lost cells, and has no row
			w.From = max(w.From, s.horizon+2*s.gap)
		}
	}
	r, err := Compare(scans[0], scans[1], w, in.Samples)
	d.Result = *r
	if r.Windows == 0 {
		d.Nothing = "neither has a row"
		if !global {
			d.Nothing += " in the selected windows that both hold and have closed, which end by " + output.Time(w.UpTo)
		}
	}
	return err
}

// explain adds the notes.
func (d *Diff) explain() {
	for _, pair := range [...][2]Side{{d.Old, d.New}, {d.New, d.Old}} {
		own := lists.Filter(pair[0].Columns.GetValues(), func(name string) bool { return !slices.Contains(pair[1].Columns.GetValues(), name) })
		if own != nil {
			d.Notes = append(d.Notes, fmt.Sprintf("not compared, since only %s has them: %v", pair[0].Name, own))
		}
	}
	switch {
	case len(d.Differ) == 0:
	case d.New.Columns.GetGlobal():
		d.Notes = append(d.Notes, "a global window is compared as it stands: rows also differ by records that only one has read so far")
	case d.Old.corrected || d.New.corrected:
		d.Notes = append(d.Notes, "within allowed_lateness, rows may also differ by records that only one has read so far")
	}
}
