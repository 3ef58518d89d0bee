package dev

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/log/pulsar"
	"github.com/watershed-db/watershed/region/base/config"
)

// Pulsar is the namespace that a region has instead of a Kafka.
type Pulsar struct {
	URL      string `json:"url"`
	AdminURL string `json:"admin_url,omitempty"`
}

// Config returns the configuration of a client.
func (p *Pulsar) Config() pulsar.Config { return pulsar.Config{URL: p.URL, AdminURL: p.AdminURL} }

// ParsePulsar parses values of the form REGION=URL or REGION=URL,ADMIN_URL.
func ParsePulsar(values []string) (map[string]*Pulsar, error) {
	out := make(map[string]*Pulsar, len(values))
	for _, v := range values {
		region, urls, ok := strings.Cut(v, "=")
		if !ok || region == "" {
			return nil, fmt.Errorf("%w: --pulsar names no region; want REGION=pulsar://HOST:PORT", ErrOptions)
		}
		if out[region] != nil {
			return nil, fmt.Errorf("%w: --pulsar for %s is given twice", ErrOptions, region)
		}
		p := new(Pulsar)
		p.URL, p.AdminURL, _ = strings.Cut(urls, ",")
		if err := p.Config().Validate(); err != nil {
			return nil, fmt.Errorf("%w: --pulsar for %s: %v", ErrOptions, region, err)
		}
		out[region] = p
	}
	return out, nil
}

// checkPulsar checks that each Pulsar is the only log of a region that exists, and that no two regions read the same topics.
func (l *layout) checkPulsar(o Options) error {
	names, readers := l.dataRegions(), map[string]string{}
	for region, p := range o.Pulsar {
		switch other := readers[p.Config().Namespace()]; {
		case !slices.Contains(names, region):
			return fmt.Errorf("%w: --pulsar names %q, which is not one of the regions %s", ErrOptions, region, strings.Join(names, ", "))
		case o.Kafka[region] != nil:
			return fmt.Errorf("%w: %s has both --kafka and --pulsar; give only one of them", ErrOptions, region)
		case o.Archive != "":
			return fmt.Errorf("%w: --archive supports only Kafka, and region %s uses Pulsar", ErrOptions, region)
		case other != "":
			return fmt.Errorf("%w: %s and %s use the same Pulsar namespace, so each record would be counted twice; give each region its own", ErrOptions, min(region, other), max(region, other))
		}
		readers[p.Config().Namespace()] = region
	}
	return nil
}

// embeds reports whether a region has an embedded Kafka.
func (d *Deployment) embeds(r *regionLayout) bool {
	return !r.Witness && d.options.Kafka[r.Name] == nil && d.options.Pulsar[r.Name] == nil
}

// logOf returns a region's log as configuration files name it.
func (d *Deployment) logOf(r *regionLayout) (config.Kafka, *config.Pulsar) {
	if p := d.options.Pulsar[r.Name]; p != nil {
		return config.Kafka{}, &config.Pulsar{URL: p.URL, AdminURL: p.AdminURL}
	}
	return config.Kafka{Brokers: d.brokers(r)}, nil
}

// makePulsarTopics creates the topics that a namespace lacks.
func (d *Deployment) makePulsarTopics(ctx context.Context, p *Pulsar, names []string) error {
	client, err := pulsar.Dial(ctx, p.Config(), d.options.Logger.Named("pulsar"))
	if err != nil {
		return err
	}
	defer client.Close()
	for _, name := range names {
		if _, err := client.CreateTopic(ctx, name, d.options.Partitions); err != nil {
			return err
		}
	}
	return nil
}
