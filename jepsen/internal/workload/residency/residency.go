// Package residency is the workload of regional jobs. Each region writes marked values, and none may be found in another.
package residency

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/marks"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "residency", About: "regional jobs, whose marked values are looked for in all other regions", NeedsKafka: true, New: newWorkload}

const (
	// scopesFormat is the shard format that brings regional jobs.
	scopesFormat = 14
	partitions   = 2
	tick         = 100 * time.Millisecond
	askEvery     = 3 * time.Second
)

type workload struct {
	stage   *stage.Stage
	regions []*cluster.Region
	clients map[string]*client.Client
	topics  map[string]*stream.Topic
	search  marks.Search
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < scopesFormat {
		return nil, fmt.Errorf("regional jobs need format %d: %w", scopesFormat, errors.ErrUnsupported)
	}
	w := &workload{stage: s, regions: s.Cluster.DataRegions(), clients: map[string]*client.Client{}, topics: map[string]*stream.Topic{}}
	s.Cluster.More += "residency: {topics: ['home-*'], except: [home-sales, home-reach]}\n"
	w.search.Listen(s.Cluster)
	return w, nil
}

// last is the only region that runs the regional job of customers.
func (w *workload) last() string { return w.regions[len(w.regions)-1].Name }

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	for _, r := range w.regions {
		w.clients[r.Name], err = w.stage.Client(r.Nodes)
		if err != nil {
			return err
		}
	}
	jobs := map[string]string{"all-home-sales": totals("home-sales"), "all-home-reach": totals("home-reach")}
	for _, s := range []side{home, control} {
		for _, name := range topics {
			w.topics[s.name(name)], err = stream.NewTopic(ctx, w.stage, s.name(name), partitions)
			if err != nil {
				return err
			}
		}
		for name, body := range map[string]string{"sales": sales, "customers": customers, "reach": reach} {
			jobs[s.name(name)] = s.file(name, body)
		}
		if err := stage.Apply(ctx, w.stage, s.name("pipe"), s.file("pipe", pipe), (*client.Client).ApplyPipe, (*client.Client).ShowPipe); err != nil {
			return err
		}
	}
	jobs["home-customers"] += "regions: [" + w.last() + "]\n"
	for name, file := range jobs {
		if err := stage.Apply(ctx, w.stage, name, file, (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
			return err
		}
	}
	return nil
}

// order is a record. One without a country only moves time, and one whose time is a text is invalid.
type order struct {
	Time     any    `json:"ts"`
	Country  string `json:"country"`
	Customer string `json:"customer"`
}

func (o order) encode() []byte {
	value, _ := json.Marshal(o) // it has only texts and numbers
	return value
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	defer clock.Beside(ctx, func(ctx context.Context) {
		for clock.Sleep(ctx, askEvery) {
			asking, cancel := context.WithTimeout(ctx, askEvery)
			w.ask(asking)
			cancel()
		}
	})()
	random := w.stage.Random("residency")
	for range clock.Ticks(ctx, tick) {
		for range w.stage.Schedule.Size.Rate/int(time.Second/tick) + 1 {
			s, region, now := []side{home, control}[random.IntN(2)], w.regions[random.IntN(len(w.regions))].Name, time.Now()
			mark := marks.Mark{Label: string(s), Region: region}
			o := order{now.UnixMilli() - random.Int64N(1000), fmt.Sprint("c", random.IntN(5)), fmt.Sprintf("%d%s", random.IntN(200), mark)}
			if random.IntN(10) == 0 {
				o.Time = marks.Mark{Label: s.quoted(), Region: region}.String()
			}
			w.topics[s.name("orders")].Produce(region, random.IntN(partitions), o.encode(), now)
		}
	}
}

// ask makes each region ask the others all that people can make it ask. What matters is what crosses, and not whether a call succeeds.
func (w *workload) ask(ctx context.Context) {
	for region, c := range w.clients {
		_, _ = c.Sources(ctx)
		_, _ = c.Readiness(ctx)
		_, _ = c.ShowPipe(ctx, home.name("pipe"))
		for _, job := range []string{"home-sales", "home-customers"} {
			_, _ = c.ShowJob(ctx, job)
			_, _ = c.Audit(ctx, &watershedv1.AuditRequest{Name: job}, nil)
			_, _ = c.Repair(ctx, &watershedv1.RepairRequest{Name: job, DryRun: true}, func(*watershedv1.RepairResponse) {})
		}
		if region != w.last() {
			_, _ = c.CheckRegion(ctx, w.last())
			if _, err := stream.Scan(ctx, c, &watershedv1.Selection{Job: "home-customers"}); err == nil {
				w.stage.Verdicts.Violated(verdict.Residency, region+" answers a query of a job that runs only in "+w.last())
			}
		}
	}
}

// Check implements stage.Workload. Only the sinks of the regional jobs feed the totals, so those judge the sinks too.
func (w *workload) Check(ctx context.Context) {
	end := time.Now().Add(time.Minute)
	for _, s := range []side{home, control} {
		for _, ts := range []func(string) any{
			func(region string) any { return marks.Mark{Label: s.quoted(), Region: region}.String() }, // a node that was restarted quotes no earlier one
			func(string) any { return end.UnixMilli() },
		} {
			if !w.topics[s.name("orders")].EndWith(ctx, func(region string, _ int) []byte { return order{Time: ts(region)}.encode() }, end) {
				return
			}
		}
	}
	country := func(o order) string { return o.Country }
	w.settle(ctx, w.last(), "home-customers", w.count(home, w.last(), func(o order) string { return o.Customer }))
	for _, r := range w.regions {
		for _, job := range []string{"sales", "reach"} {
			w.settle(ctx, r.Name, home.name(job), w.count(home, r.Name, country))
			w.settle(ctx, r.Name, "all-"+home.name(job), w.count(home, "", country))
			w.settle(ctx, r.Name, control.name(job), w.count(control, "", country))
		}
	}
	if len(w.regions) > 1 {
		w.judgeMarks(ctx)
	}
}

// count counts the valid orders of a region, or with "" of all, by a key.
func (w *workload) count(s side, region string, key func(order) string) map[string]int64 {
	counts := map[string]int64{}
	for _, r := range w.topics[s.name("orders")].Records() {
		var o order
		_ = json.Unmarshal(r.Value, &o) // the workload has written it
		if _, valid := o.Time.(float64); valid && o.Country != "" && (region == "" || r.Region == region) {
			counts[key(o)]++
		}
	}
	return counts
}

func (w *workload) settle(ctx context.Context, region, job string, want map[string]int64) {
	stream.Settle(ctx, w.stage, verdict.Residency, "the rows of "+job+" in "+region, func(ctx context.Context) (int, error) {
		a, err := stream.Scan(ctx, w.clients[region], &watershedv1.Selection{Job: job, Region: region})
		got := map[string]int64{}
		for _, r := range a.Rows {
			got[r.GetKey()[0].GetText()] += r.GetValues()[0].GetInt()
		}
		if err == nil && !maps.Equal(got, want) {
			err = &stage.Mismatch{Summary: fmt.Sprintf("they add up to %v, and the records to %v", got, want)}
		}
		return len(a.Rows), err
	})
}

// judgeMarks searches until the control has shown in every kind of place. By then no mark of the regional jobs may have.
func (w *workload) judgeMarks(ctx context.Context) {
	s := w.stage
	searched := s.Eventually(ctx, verdict.Drain, "the search for marked values", func(ctx context.Context) error {
		w.ask(ctx)
		if err := w.searchStored(ctx); err != nil {
			return err
		}
		return w.checkControl()
	})
	if found := append(w.search.Abroad(string(home)), w.search.Abroad(home.quoted())...); len(found) > 0 {
		s.Verdicts.Violated(verdict.Residency, "values of regional jobs have left their regions", found...)
	} else if searched {
		s.Verdicts.Held(verdict.Residency, len(w.topics[home.name("orders")].Records()))
	}
}

func (w *workload) searchStored(ctx context.Context) (err error) {
	s := w.stage
	if s.Bucket != "" {
		for _, c := range w.clients {
			if _, err := c.Checkpoint(ctx, ""); err != nil {
				return err
			}
		}
		err = w.search.InBucket(ctx, s.Checkpoints(s.Cluster.Shards))
	}
	for _, r := range s.Cluster.Regions {
		err = errors.Join(err, w.search.InRegion(ctx, r))
	}
	return err
}

func (w *workload) checkControl() error {
	kinds := []marks.Kind{marks.RaftLogs, marks.Kafka}
	if w.stage.Bucket != "" { // without a checkpoint, a small store may be all in memory and in the Raft log
		kinds = append(kinds, marks.Stores, marks.Bucket)
	}
	if w.stage.Cluster.Access() == "" {
		kinds = append(kinds, marks.Messages)
		if w.search.Abroad(control.quoted(), marks.Messages) == nil {
			return errors.New("no report between regions quotes an invalid record of the global jobs")
		}
	}
	for _, kind := range kinds {
		if w.search.Abroad(string(control), kind) == nil {
			return fmt.Errorf("no value of the global jobs is found in another region's %s", kind)
		}
	}
	return nil
}
