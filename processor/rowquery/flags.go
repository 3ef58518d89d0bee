// Package rowquery turns the flags of `watershed query` and `watershed watch` into requests, and prints the answers. The routes of a
// node's HTTP port take the same flags as parameters.
package rowquery

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/watershed-db/watershed/internal/strict"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// StageUsage is the help of the flag stage.
const StageUsage = "print the rows of this entry of the job's stages, instead of the job's result"

// RegionUsage is the help of the flag region.
const RegionUsage = "for a regional job: the region whose rows to read; nodes of other regions reject the request"

// Mistake says that the flags are wrong.
type Mistake struct {
	format string
	args   []any
}

func mistakef(format string, args ...any) error { return &Mistake{format, args} }

func (m *Mistake) Error() string { return fmt.Sprintf(m.format, m.args...) }

// WithoutDashes returns the message for flags that were given as parameters of a URL.
func (m *Mistake) WithoutDashes() string {
	return fmt.Sprintf(strings.ReplaceAll(m.format, "--", ""), m.args...)
}

// Filter holds the flags that a query and a watch share.
type Filter struct {
	keys   []string
	stage  string
	region string
}

// Flags adds the flags to a set.
func (x *Filter) Flags(f *pflag.FlagSet) {
	f.StringArrayVar(&x.keys, "key", nil, "PART=VALUE: only rows whose key has this value; repeatable, all must match")
	f.StringVar(&x.stage, "stage", "", StageUsage)
	f.StringVar(&x.region, "region", "", RegionUsage)
}

// Selection returns the rows of a job that the flags ask for. It fails with a *Mistake.
func (x *Filter) Selection(job string) (*watershedv1.Selection, error) {
	s := &watershedv1.Selection{Job: job, Stage: x.stage, Region: x.region}
	for _, k := range x.keys {
		name, value, ok := strings.Cut(k, "=")
		if !ok || name == "" {
			return nil, mistakef("--key %q: want PART=VALUE", k)
		}
		s.Key = append(s.Key, &watershedv1.KeyFilter{
			Name: name, Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: value}},
		})
	}
	return s, nil
}

// Watch holds the flags of a watch.
type Watch struct {
	Filter
	Snapshot bool
}

// Flags adds the flags to a set.
func (w *Watch) Flags(f *pflag.FlagSet) {
	w.Filter.Flags(f)
	f.BoolVar(&w.Snapshot, "snapshot", true, "begin with all rows; with --snapshot=false, an interruption may miss that a row has vanished")
}

// Query holds the flags of a query.
type Query struct {
	Filter
	Top  uint32
	Rank bool
	// Begin, if set, is called by Print before it prints anything.
	Begin func(*watershedv1.Columns)

	from, to    string
	closed      bool
	consistency string
	by          string
	limit       uint32
	completeTo  string
	regions     []string
}

// Flags adds the flags to a set.
func (q *Query) Flags(f *pflag.FlagSet) {
	q.Filter.Flags(f)
	f.StringVar(&q.from, "from", "", "windows that start at this time or later: RFC 3339, or how long ago, such as 1h or 7d")
	f.StringVar(&q.to, "to", "", "windows that start before this time: as for --from, or now")
	f.BoolVar(&q.closed, "closed", false, "only windows that end at or before their shard's watermark")
	f.StringVar(&q.consistency, "consistency", "linearizable",
		"linearizable: includes everything that the region has acknowledged; local: from any replica, perhaps slightly old")
	f.Uint32Var(&q.Top, "top", 0, "only the N rows of each window with the highest value of --by")
	f.StringVar(&q.by, "by", "", "the aggregate or derived value that --top compares")
	f.BoolVar(&q.Rank, "rank", false,
		"print the rows of --top with the highest first, and their ranks; equal values share one (default on a terminal and in CSV)")
	f.Uint32Var(&q.limit, "limit", 0, "print only the first N rows")
	f.StringVar(&q.completeTo, "complete-to", "", "wait until the result includes all records before this event time: as for --to")
	f.StringSliceVar(&q.regions, "regions", nil, "the regions whose records --complete-to waits for (default all)")
}

// Request returns the scan that the flags ask for. It fails with a *Mistake.
func (q *Query) Request(job string, now time.Time) (*watershedv1.ScanRequest, error) {
	s, err := q.Selection(job)
	if err != nil {
		return nil, err
	}
	s.Closed = q.closed
	s.FromMs, err = Time("--from", q.from, now)
	if err != nil {
		return nil, err
	}
	s.ToMs, err = Time("--to", q.to, now)
	if err != nil {
		return nil, err
	}
	s.Complete, err = q.completeness(now)
	if err != nil {
		return nil, err
	}
	switch q.consistency {
	case "linearizable":
		s.Consistency = watershedv1.Consistency_CONSISTENCY_LINEARIZABLE
	case "local":
		s.Consistency = watershedv1.Consistency_CONSISTENCY_LOCAL
	default:
		return nil, mistakef("--consistency %q: want linearizable or local", q.consistency)
	}
	if (q.Top > 0) != (q.by != "") {
		return nil, mistakef("--top N and --by NAME must be given together")
	}
	if q.Rank && q.Top == 0 {
		return nil, mistakef("--rank needs --top N and --by NAME")
	}
	return &watershedv1.ScanRequest{Selection: s, Top: q.Top, By: q.by}, nil
}

// completeness returns what --complete-to and --regions ask for, or nil.
func (q *Query) completeness(now time.Time) (*watershedv1.Completeness, error) {
	to, err := Time("--complete-to", q.completeTo, now)
	switch {
	case err != nil:
		return nil, err
	case to == nil && q.regions != nil:
		return nil, mistakef("--regions needs --complete-to TIME")
	case to == nil:
		return nil, nil
	case q.consistency == "local":
		return nil, mistakef("--complete-to can't be given with --consistency local")
	}
	return &watershedv1.Completeness{ToMs: *to, Regions: q.regions}, nil
}

// Time returns the time of a flag in ms, rounded up: windows begin at whole milliseconds. It fails with a *Mistake.
func Time(name, value string, now time.Time) (*int64, error) {
	switch value {
	case "":
		return nil, nil
	case "now":
		return new(now.UnixMilli()), nil
	}
	if ago, err := strict.ParseDuration(value); err == nil {
		return new(now.UnixMilli() - ago), nil
	}
	t, err := time.Parse(time.RFC3339Nano, value)
	if err != nil {
		return nil, &Mistake{name + " %q: want a time such as 2026-01-31T12:00:00Z, or how long ago, such as 1h", []any{value}}
	}
	return new(t.Add(time.Millisecond - time.Nanosecond).UnixMilli()), nil
}
