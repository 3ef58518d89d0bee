package edits

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/internal/devcluster"
	"github.com/watershed-db/watershed/log/embedded"
)

// Deployment has two regions, each with one node and a Kafka. Any number of seeds can be played in it at once.
type Deployment struct {
	cluster *devcluster.Cluster
	regions map[string]*region
}

type region struct {
	kafka      *embedded.Broker
	client     *kgo.Client
	grpc, http string
}

// Start starts a deployment with its files in a directory.
func Start(ctx context.Context, binary, dir string, shards int) (*Deployment, error) {
	d := &Deployment{regions: map[string]*region{}}
	if err := d.start(ctx, binary, dir, shards); err != nil {
		d.Stop()
		return nil, err
	}
	return d, nil
}

func (d *Deployment) start(ctx context.Context, binary, dir string, shards int) (err error) {
	flags := []string{"--regions", strings.Join(regions, ","), "--nodes", "1", "--shards", strconv.Itoa(shards)}
	for _, name := range regions {
		r := &region{}
		r.kafka, err = embedded.Start(embedded.Config{})
		if err != nil {
			return err
		}
		r.client, err = r.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			r.kafka.Close()
			return err
		}
		d.regions[name] = r
		flags = append(flags, "--kafka", name+"="+r.kafka.Addrs()[0])
	}
	d.cluster, err = devcluster.Start(ctx, binary, dir, flags...)
	if err != nil {
		return err
	}
	for name, r := range d.regions {
		grpcAddress, grpcErr := d.cluster.Run(ctx, "dev", "endpoint", name)
		httpAddress, httpErr := d.cluster.Run(ctx, "dev", "endpoint", name, "--http")
		r.grpc, r.http = strings.TrimSpace(grpcAddress), strings.TrimSpace(httpAddress)
		err = errors.Join(err, grpcErr, httpErr)
	}
	return err
}

// Stop ends the nodes and the brokers.
func (d *Deployment) Stop() {
	if d.cluster != nil {
		d.cluster.Stop()
	}
	for _, r := range d.regions {
		r.client.Close()
		r.kafka.Close()
	}
}

// createTopic creates a topic in each region that lacks it.
func (d *Deployment) createTopic(ctx context.Context, topic string) error {
	forever := map[string]*string{"retention.ms": kadm.StringPtr("-1")}
	for _, r := range d.regions {
		_, err := kadm.NewClient(r.client).CreateTopic(ctx, partitionsPerRegion, 1, forever, topic)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("create topic %s: %w", topic, err)
		}
	}
	return nil
}

func (d *Deployment) produce(ctx context.Context, job string, records []*record) error {
	shares := map[string][]*kgo.Record{}
	for _, r := range records {
		value, err := json.Marshal(r.value())
		if err != nil {
			return err
		}
		shares[r.region] = append(shares[r.region], &kgo.Record{Topic: r.input.topic(job), Partition: r.number, Timestamp: r.time, Value: value})
	}
	for name, share := range shares {
		if err := d.regions[name].client.ProduceSync(ctx, share...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func (d *Deployment) deleteRecords(ctx context.Context, job string, p partition, before int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset(p.input.topic(job), p.number, before, -1)
	deleted, err := kadm.NewClient(d.regions[p.region].client).DeleteRecords(ctx, offsets)
	return errors.Join(err, deleted.Error())
}

func (r *region) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(r.kafka.Addrs()...))...)
}

// query returns a job's rows as JSON lines. It is polled, and HTTP costs much less than a command.
func (r *region) query(ctx context.Context, job string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.http+"/v1/jobs/"+job+"/rows?output=jsonl", nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

// awaitSink reads an upsert topic until its rows are as expected.
func (r *region) awaitSink(ctx context.Context, topic string, want expectation) error {
	consumer, err := r.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(pollEvery))
	if err != nil {
		return err
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	lines := map[string]string{}
	for {
		if err := want.check(strings.Join(slices.Collect(maps.Values(lines)), "\n")); err == nil || ctx.Err() != nil {
			return err
		}
		for _, record := range consumer.PollFetches(ctx).Records() {
			lines[string(record.Key)] = string(record.Value)
			if record.Value == nil {
				delete(lines, string(record.Key))
			}
		}
	}
}
