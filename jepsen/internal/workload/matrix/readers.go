package matrix

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	queryEvery  = 400 * time.Millisecond
	queryWithin = 3 * time.Second
	peekEvery   = time.Second
)

// reader is a kind of sink, or another way to get rows. Its text is its subject in the report.
type reader string

const (
	none            reader = ""
	inAppends       reader = "append topics"
	inUpserts       reader = "upsert topics"
	inVersions      reader = "topics of versions"
	inFiles         reader = "files"
	inWebhook       reader = "webhooks"
	inStagedWebhook reader = "webhooks behind stages"
	inQuery         reader = "queries"
	inWatch         reader = "watches"
)

var readers = []reader{inAppends, inUpserts, inVersions, inFiles, inWebhook, inStagedWebhook, inQuery, inWatch}

// isOrdered reports whether a reader gets the rows of a key in the order in which one region has computed them.
func (by reader) isOrdered() bool { return by != inFiles && by != inWebhook && by != inStagedWebhook }

// sighting is all rows of a query, or one of a watch or a sink.
type sighting struct {
	by      reader
	region  string        // "" if a sink does not tell
	at      time.Duration // on the journal's clock
	rows    []string      // as JSON
	deletes bool          // its row, of which only the key counts
}

func (x sighting) String() string {
	return fmt.Sprintf("%.3f s, %s in %s%s: %s", x.at.Seconds(), x.by, x.region, map[bool]string{true: " delete"}[x.deletes], strings.Join(x.rows, " "))
}

// saw notes a sighting. One without a time is from now.
func (j *job) saw(x sighting) {
	j.mu.Lock()
	defer j.mu.Unlock()
	x.at = cmp.Or(x.at, j.stage.Journal.Now())
	j.seen = append(j.seen, x)
}

// read starts the readers, which run until ctx ends. Queries and watches also show the rows that are not final yet, so they follow only
// the jobs whose rows are true at any time.
func (j *job) read(ctx context.Context, all *sync.WaitGroup) {
	if j.file.second != none {
		all.Go(func() { j.peek(ctx) })
	}
	if j.file.family == final && !j.file.showsTrueWindows() {
		return
	}
	for _, c := range j.callers {
		all.Go(func() { j.query(ctx, c) })
		all.Go(func() { j.watch(ctx, c) })
	}
}

func (j *job) scan(ctx context.Context, c caller) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, queryWithin)
	defer cancel()
	a, err := stream.Scan(ctx, c.Client, &watershedv1.Selection{Job: j.name()})
	return lists.Map(a.Rows, func(r stream.Row) string { return r.Line }), err
}

// query reads all rows in one region, again and again. Faults excuse a query that fails.
func (j *job) query(ctx context.Context, c caller) {
	for clock.Sleep(ctx, queryEvery) {
		if !c.isPresent() {
			continue
		}
		if rows, err := j.scan(ctx, c); err == nil {
			j.saw(sighting{by: inQuery, region: c.region.Name, rows: rows})
		}
	}
}

// watch follows the job in one region.
func (j *job) watch(ctx context.Context, c caller) {
	for clock.Sleep(ctx, queryEvery) {
		if !c.isPresent() {
			continue
		}
		w, err := c.Watch(ctx, &watershedv1.Selection{Job: j.name()}, nil)
		if err != nil {
			continue
		}
		for w.Next() {
			j.saw(sighting{by: inWatch, region: c.region.Name, rows: []string{stream.Render(w.Columns(), w.Row()).Line}, deletes: w.Row().GetRetracted()})
		}
		w.Close()
	}
}

// peek follows the second sink, which may not tell when a row has arrived.
func (j *job) peek(ctx context.Context) {
	for clock.Sleep(ctx, peekEvery) {
		if contents, err := j.second.Peek(ctx); err == nil { // the check reads it again
			j.take(contents)
		}
	}
}

// take notes the new rows of the second sink. A switch may retract final rows there, so those retractions are judged by their outcome.
func (j *job) take(contents outlet.Contents) {
	for _, v := range contents.Versions[j.taken:] {
		if !v.Retracted || (j.file.family != final && !v.Sweep) {
			j.saw(sighting{by: j.file.second, region: v.Region, at: v.Arrived, rows: []string{v.Text}, deletes: v.Retracted})
		}
	}
	j.taken = len(contents.Versions)
}

// sightings returns all so far, in order for each reader. Call it after the load.
func (j *job) sightings() []sighting {
	seen := append([]sighting{}, j.seen...)
	for _, r := range j.flat.Records() {
		x := sighting{by: j.file.flat(), region: r.Region, at: r.Arrived, rows: []string{string(r.Value)}}
		if r.Value == nil {
			x.rows, x.deletes = []string{string(r.Key)}, true
		}
		seen = append(seen, x)
	}
	return seen
}
