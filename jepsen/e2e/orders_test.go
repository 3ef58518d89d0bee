package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The aggregates of the jobs over orders. Each order has a tip of 1 and a fee of 1.
const (
	countOnly = "count(*) AS n"
	withTips  = countOnly + ", sum(tip) AS tips"
	withFees  = countOnly + ", sum(fee) AS fees"
)

// ordersCluster is a deployment of single nodes whose regions can be cut apart, with a topic of orders that can be trimmed. What a job
// has counted is then only in its state.
type ordersCluster struct {
	*liveCluster
	brokers map[string]*kgo.Client
	ends    map[string]int64 // of the topic, by region
}

// startOrders starts two shards, so that a takeover of the second shows when one of the catalog's is due.
func startOrders(t *testing.T, l layout) *ordersCluster {
	t.Helper()
	l.nodes, l.shards, l.cuts = 1, 2, true
	d := &ordersCluster{startCluster(t, l), map[string]*kgo.Client{}, map[string]int64{}}
	for _, region := range l.regions {
		d.connect(region, d.Regions[region].Kafka)
	}
	return d
}

func (d *ordersCluster) connect(region string, brokers []string) {
	d.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	noError(d.t, err)
	d.t.Cleanup(cl.Close)
	createTopic(d.t, cl, "orders", 1)
	d.brokers[region] = cl
}

// view writes the file of a job.
func (d *ordersCluster) view(name, aggregates string) string {
	d.t.Helper()
	const text = `CREATE SOURCE orders (k BIGINT, tip BIGINT, fee BIGINT) WITH (format = 'json', idle_after = '1s');
CREATE MATERIALIZED VIEW %s WITH (parallelism = 1) AS SELECT k, %s FROM orders GROUP BY k;`
	file := filepath.Join(d.t.TempDir(), name+".sql")
	noError(d.t, os.WriteFile(file, fmt.Appendf(nil, text, name, aggregates), 0o600))
	return file
}

func (d *deployment) give(region string, args ...string) result {
	d.t.Helper()
	return watershed(d.t, nil, slices.Concat(args, d.endpoint(region))...)
}

func (d *ordersCluster) sell(region string, orders int) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), settleWithin)
	defer cancel()
	var records []*kgo.Record
	for i := range orders {
		records = append(records, &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, `{"k":%d,"tip":1,"fee":1}`, i%4)})
	}
	noError(d.t, d.brokers[region].ProduceSync(ctx, records...).FirstErr())
	d.ends[region] += int64(orders)
}

// generations returns those of all jobs, each under its own name.
func (d *deployment) generations(region string) ([]*watershedv1.Job, error) {
	d.t.Helper()
	out, err := ask(d.t, d.Regions[region].GRPC, 10*time.Second, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.List,
		&watershedv1.ListJobsRequest{Generations: true})
	return out.GetJobs(), err
}

func (d *deployment) showJob(region, name string) (*watershedv1.Job, error) {
	d.t.Helper()
	out, err := ask(d.t, d.Regions[region].GRPC, 10*time.Second, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Show,
		&watershedv1.ShowJobRequest{Name: name})
	return out.GetJob(), err
}

// trim deletes a region's orders, as retention does, once all generations that run there have read them.
func (d *ordersCluster) trim(region string) {
	d.t.Helper()
	await(d.t, settleWithin, "the orders of "+region+" to be read", func() (bool, string) {
		all, err := d.generations(region)
		for _, g := range all {
			j, err := d.showJob(region, g.GetName())
			hasRead := slices.ContainsFunc(j.GetSources(), func(s *watershedv1.JobSource) bool {
				return s.GetPoint().GetRegion() == region && s.GetPoint().GetOffset() == d.ends[region]
			})
			if !hasRead && g.GetState() != "retired" {
				return false, fmt.Sprint(g.GetName(), " has ", j.GetSources(), err)
			}
		}
		return err == nil, fmt.Sprint(err)
	})
	var below kadm.Offsets
	below.AddOffset("orders", 0, d.ends[region], -1)
	deleted, err := kadm.NewClient(d.brokers[region]).DeleteRecords(d.t.Context(), below)
	noError(d.t, err)
	noError(d.t, deleted.Error())
}

// orderTotals are the sums of a job's rows.
type orderTotals struct{ N, Tips, Fees int }

func (d *ordersCluster) totals(region, job string) (sum orderTotals, err error) {
	d.t.Helper()
	r := d.give(region, "query", job, "--output", "jsonl")
	if r.status != 0 {
		return sum, fmt.Errorf("status %d: %s", r.status, r.stderr)
	}
	for line := range bytes.Lines(r.stdout) {
		var row orderTotals
		noError(d.t, json.Unmarshal(line, &row))
		sum = orderTotals{sum.N + row.N, sum.Tips + row.Tips, sum.Fees + row.Fees}
	}
	return sum, nil
}

func (d *ordersCluster) awaitTotals(job string, want orderTotals, regions ...string) {
	d.t.Helper()
	for _, region := range regions {
		await(d.t, settleWithin, fmt.Sprintf("%s to have %+v in %s", job, want, region), func() (bool, string) {
			got, err := d.totals(region, job)
			return err == nil && got == want, fmt.Sprintf("%+v, %v", got, err)
		})
	}
}

// serves reports whether a region serves a shard as its owner.
func (d *deployment) serves(region string, shard int) bool {
	d.t.Helper()
	out, err := ask(d.t, d.Regions[region].GRPC, 10*time.Second, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Ownership,
		&watershedv1.OwnershipRequest{Shard: uint32(shard)})
	return err == nil && slices.ContainsFunc(out.GetRegions(), func(v *watershedv1.ShardOwnership) bool { return v.GetRegion() == region && v.GetServes() })
}

func (d *deployment) awaitOwner(region string, shard int) {
	d.t.Helper()
	await(d.t, settleWithin, fmt.Sprintf("%s to serve shard %d", region, shard), func() (bool, string) { return d.serves(region, shard), "it does not" })
}
