// Package outlet reads what jobs have sent to sinks. Each kind of sink has a function that returns an Outlet. Those that
// add a target to the nodes' configuration must be called in a stage.Kind's New.
package outlet

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// Job is what an outlet must know of the job that writes to it.
type Job struct {
	Name string
	Key  []string // the names of the key's members, in their order. Tables and Parquet files have a column for each
}

// Outlet is one sink of one job.
type Outlet struct {
	Kind  string // completes "rows in ..."
	Entry string // of the job's emit.sinks, as YAML on one line
	Host  string // the server that all regions write to, or "" if there is none
	// AtLeastOnce says that any crash may repeat a version. InPlace says that the sink holds only the current rows.
	AtLeastOnce, InPlace bool
	// Regional says that each region has its own. Relayed says that another program carries the rows on from where nodes put them.
	Regional, Relayed bool
	// WriteOnly says that nodes can't read it back.
	WriteOnly bool
	// Fenced says that it refuses a former owner's rows, and keeps every version.
	Fenced bool
	Reader
}

// Promise returns the name of a series that waits for new rows in the sink, and has the journal promise them within some time of a
// region's death. The job must have `partial`.
func (o Outlet) Promise(j *journal.Journal, of string, within time.Duration) (series string) {
	series = "new rows in " + o.Kind + of
	j.Promise(series, journal.Terms{Owner: true, Target: o.Host, Within: within})
	return series
}

// Peek is Read, but does not wait for any broker. So it may lack rows, and it works while a region is lost.
func (o Outlet) Peek(ctx context.Context) (Contents, error) {
	if t, ok := o.Reader.(*topic); ok {
		return t.arrived(), nil
	}
	return o.Read(ctx)
}

// Reader reads a sink. It is not safe for concurrent use.
type Reader interface {
	// Read returns all that the sink holds now. It is cheap enough to be polled. The caller must not change the result.
	Read(ctx context.Context) (Contents, error)
}

// Contents is what a sink holds.
type Contents struct {
	Versions []Version
	// Flaws are what the sink's own page of the manual rules out, such as a false manifest. No waiting mends them.
	Flaws []string
	// Unfinished is what is right only while a batch is under way, such as a file without a manifest.
	Unfinished []string
}

// Version is a version of a row, and its place in a sink.
type Version struct {
	versions.Version
	Place  string // for people
	Region string // that has sent it, or "" if the sink does not say
	// Ordered says that a region's versions of a key are read in the order in which they were sent.
	Ordered bool
	Arrived time.Duration // on the journal's clock, or 0 if that is not known
}

func (v Version) String() string {
	return fmt.Sprintf("%s, epoch %d: %s", v.Place, v.Rank.Epoch, v.Text)
}

// Violated records that some versions should never have been sent. The first one's arrival tells which build has sent it.
func Violated(book *verdict.Book, first Version, p verdict.Promise, summary string, records ...string) {
	if first.Arrived == 0 {
		book.Violated(p, summary, records...)
	} else {
		book.ViolatedAt(first.Arrived, p, summary, records...)
	}
}

// Entries returns a job's emit.sinks, as YAML on one line.
func Entries(outlets []Outlet) string {
	return "[" + strings.Join(lists.Map(outlets, func(o Outlet) string { return o.Entry }), ", ") + "]"
}

// add adds a row that has its generation and epoch in it.
func (c *Contents) add(place string, row []byte) {
	v, err := versions.Parse(row, "", 0)
	if err != nil {
		c.flaw("%s: %v", place, err)
		return
	}
	c.Versions = append(c.Versions, Version{Version: v, Place: place})
}

func (c *Contents) flaw(format string, args ...any) {
	c.Flaws = append(c.Flaws, fmt.Sprintf(format, args...))
}

// nest returns a row of columns as other sinks have it: with the members of its key in an object.
func (j Job) nest(columns map[string]json.RawMessage) ([]byte, error) {
	var members []string
	for _, name := range j.Key {
		members = append(members, fmt.Sprintf("%q:%s", name, columns[name]))
		delete(columns, name)
	}
	columns["key"] = json.RawMessage("{" + strings.Join(members, ",") + "}")
	return json.Marshal(columns)
}

// addTarget gives the nodes a target, unless another outlet has.
func addTarget(s *stage.Stage, kind, name, url string) {
	if s.Targets == nil {
		s.Targets = map[string][]map[string]any{}
	}
	if !slices.ContainsFunc(s.Targets[kind], func(t map[string]any) bool { return t["name"] == name }) {
		s.Targets[kind] = append(s.Targets[kind], map[string]any{"name": name, "url": url})
	}
}
