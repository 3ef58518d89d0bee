package topiccmd

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/cmd/watershed/internal/regionlog"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/base/config"
)

// clusterFlags are the flags that say where a topic is: in a running dev, or on other brokers.
type clusterFlags struct {
	data    string
	brokers []string
	config  string
}

func (o *clusterFlags) inDev() bool { return len(o.brokers) == 0 && o.config == "" }

func (o *clusterFlags) flags(cmd *cobra.Command, verb string) {
	cmd.Flags().StringVar(&o.data, "data", dev.DefaultData, "the `directory` of the running watershed dev")
	cmd.Flags().StringSliceVar(&o.brokers, "kafka", nil, verb+" these brokers instead: HOST:PORT,...")
	cmd.Flags().StringVar(&o.config, "config", "", "read brokers, TLS settings and credentials from a node's configuration `file`, or from one with only its kafka or pulsar section")
}

// locate returns the topic that [REGION/]TOPIC names, and its cluster.
func (o *clusterFlags) locate(target string) (topic string, at regionlog.Log, err error) {
	region, topic, named := strings.Cut(target, "/")
	if !named {
		region, topic = "", target
	}
	switch {
	case topic == "" || named && region == "":
		return "", at, cli.Usagef("%q: want TOPIC or REGION/TOPIC", target)
	case o.config != "" && (named || len(o.brokers) > 0):
		return "", at, cli.Usagef("--config names the brokers, so it can't be combined with a region or --kafka")
	case o.config != "":
		src, err := os.ReadFile(o.config)
		if err == nil {
			at.Kafka, at.Pulsar, err = config.ParseLog(o.config, src)
		}
		return topic, at, err
	case named && len(o.brokers) > 0:
		return "", at, cli.Usagef("%q names a region, and --kafka names the brokers: give only one of them", target)
	case len(o.brokers) > 0:
		return topic, regionlog.Log{Kafka: config.Kafka{Brokers: o.brokers}}, nil
	}
	r, err := dev.RegionOf(o.data, region)
	if err != nil {
		return "", at, fmt.Errorf("%w; give --data with the directory of a running `watershed dev`, or --kafka with the brokers of another cluster", err)
	}
	if p := r.Pulsar; p != nil {
		return topic, regionlog.Log{Pulsar: &config.Pulsar{URL: p.URL, AdminURL: p.AdminURL}}, nil
	}
	if len(r.Kafka) == 0 {
		return "", at, fmt.Errorf("region %s has no Kafka: it is a witness, which only votes in failovers; choose a region with data", region)
	}
	return topic, regionlog.Log{Kafka: config.Kafka{Brokers: r.Kafka}}, nil
}

// partitions returns how many partitions a topic has, which is 0 if it does not exist.
func (o *clusterFlags) partitions(ctx context.Context, client log.Metadata, topic string) (int32, error) {
	found, err := client.Describe(ctx, topic)
	if err == nil && found[topic].Partitions == 0 && o.inDev() && dev.Do(ctx, o.data, "topics") == nil {
		found, err = client.Describe(ctx, topic) // its job was applied a moment ago
	}
	if err != nil {
		return 0, err
	}
	if err := found[topic].Refused; err != nil && found[topic].Partitions == 0 {
		return 0, fmt.Errorf("topic %s: %w", topic, err)
	}
	return found[topic].Partitions, nil
}
