package pulsar

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/log"
)

const errNoIndex = unsupported("its messages lack the broker's index or time: in broker.conf, add AppendIndexMetadataInterceptor and " +
	"AppendBrokerTimestampMetadataInterceptor to brokerEntryMetadataInterceptors, and set exposingBrokerEntryMetadataToClientEnabled=true; " +
	"messages from before that can't be read")

// missing turns the answer that something does not exist into log.ErrUnknownTopic.
func missing(err error) error {
	if status(err) == http.StatusNotFound {
		return fmt.Errorf("%w: %v", log.ErrUnknownTopic, err)
	}
	return err
}

// count asks for the number of a topic's partitions. It is 0 for a topic that is not partitioned.
func (c *Client) count(ctx context.Context, topic string) (int32, error) {
	var found struct{ Partitions int32 }
	err := c.admin.get(ctx, c.admin.path(topic)+"/partitions", &found)
	if err == nil && (found.Partitions < 0 || found.Partitions > 1<<16) {
		err = fmt.Errorf("the Pulsar broker reports an invalid partition count of %d for topic %s; want 0 to 65536. Check the topic's partition count in Pulsar", found.Partitions, topic)
	}
	if err != nil {
		return 0, missing(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[topic] = found.Partitions
	return found.Partitions, nil
}

// Partitions returns how many partitions some topics have at this moment. It leaves out those that don't exist, can't be looked at, or
// are not partitioned and so can't grow.
func (c *Client) Partitions(ctx context.Context, topics ...string) (map[string]int32, error) {
	return each(topics, func(name string) (int32, error) {
		n, err := c.count(ctx, name)
		if forbidden(err) || errors.Is(err, log.ErrUnknownTopic) || (err == nil && n == 0) {
			return 0, errLeftOut
		}
		return n, err
	})
}

// name returns Pulsar's name for a partition. A topic that is not partitioned is its own partition 0.
func (c *Client) name(ctx context.Context, p log.Partition) (_ string, err error) {
	c.mu.Lock()
	n, known := c.counts[p.Topic]
	c.mu.Unlock()
	if !known || p.Index >= max(n, 1) {
		if n, err = c.count(ctx, p.Topic); err != nil {
			return "", err
		}
	}
	switch {
	case p.Index < 0 || p.Index >= max(n, 1):
		return "", log.ErrUnknownTopic
	case n == 0:
		return p.Topic, nil
	}
	return fmt.Sprintf("%s-partition-%d", p.Topic, p.Index), nil
}

type topicIdentity struct {
	id         log.TopicID // holds the time at which its first partition was created
	partitions int32
}

// identity returns a topic's id and its number of partitions at some time after the call began.
func (c *Client) identity(ctx context.Context, topic string) (log.TopicID, int32, error) {
	t, err := c.identities.get(ctx, topic)
	return t.id, t.partitions, err
}

func (c *Client) askIdentity(ctx context.Context, topic string) (t topicIdentity, err error) {
	partitions, err := c.count(ctx, topic)
	if err != nil {
		return t, err
	}
	name, err := c.name(ctx, log.Partition{Topic: topic})
	if err != nil {
		return t, err
	}
	var stats struct{ TopicCreationTimeStamp uint64 }
	if err := c.admin.get(ctx, c.admin.path(name)+"/stats?excludePublishers=true&excludeConsumers=true", &stats); err != nil {
		return t, missing(err)
	}
	if stats.TopicCreationTimeStamp == 0 {
		return t, unsupported("the broker does not tell when the topic was created: use Pulsar 4.2 or later")
	}
	binary.BigEndian.PutUint64(t.id[:], xxh3.HashString(c.admin.topic(topic)))
	binary.BigEndian.PutUint64(t.id[8:], stats.TopicCreationTimeStamp)
	t.partitions = max(partitions, 1)
	return t, nil
}

// retention is how long and how much a topic keeps. -1 is without bound.
type retention struct {
	Minutes   int64 `json:"retentionTimeInMinutes"`
	Megabytes int64 `json:"retentionSizeInMB"`
}

// retention returns no bounds if this client may not ask: that takes an admin of the tenant.
func (c *Client) retention(ctx context.Context, topic string) (retention, error) {
	r := retention{-1, -1}
	err := c.admin.get(ctx, c.admin.path(topic)+"/retention?applied=true", &r)
	if status(err) == http.StatusMethodNotAllowed { // topics have no policies of their own
		err = c.admin.get(ctx, "/admin/v2/namespaces/"+c.admin.namespace+"/retention", &r)
	}
	if forbidden(err) {
		err = nil
	}
	return r, missing(err)
}

// Describe implements log.Metadata. A topic that can't be a source is Refused with an errors.ErrUnsupported that says what to do.
func (c *Client) Describe(ctx context.Context, topics ...string) (map[string]log.Topic, error) {
	return each(topics, func(name string) (log.Topic, error) {
		t, err := c.describe(ctx, name)
		switch {
		case forbidden(err), errors.Is(err, errors.ErrUnsupported):
			return log.Topic{Name: name, Refused: err}, nil
		case errors.Is(err, log.ErrUnknownTopic):
			return t, errLeftOut
		case err != nil:
			return t, fmt.Errorf("describe topic %s: %w", name, err)
		}
		return t, nil
	})
}

func (c *Client) describe(ctx context.Context, name string) (t log.Topic, err error) {
	t = log.Topic{Name: name, LogAppendTime: true}
	t.ID, t.Partitions, err = c.identity(ctx, name)
	if err != nil {
		return t, err
	}
	if _, err := c.look(ctx, log.Partition{Topic: name}); err != nil {
		return t, err
	}
	r, err := c.retention(ctx, name)
	if err == nil && (r.Minutes == 0 || r.Megabytes == 0) {
		err = unsupported(fmt.Sprintf("it has no retention, so Pulsar deletes messages before they are read: run "+
			"`pulsar-admin namespaces set-retention %s --time 7d --size -1`", c.admin.namespace))
	}
	t.Retention = max(r.Minutes, 0) * 60_000
	return t, err
}

// Settings returns a topic's retention and the size of its messages under Kafka's names.
func (c *Client) Settings(ctx context.Context, topic string) (map[string]string, error) {
	r, err := c.retention(ctx, topic)
	return map[string]string{
		"retention.ms":      strconv.FormatInt(max(r.Minutes*60_000, -1), 10),
		"retention.bytes":   strconv.FormatInt(max(r.Megabytes<<20, -1), 10),
		"max.message.bytes": strconv.Itoa(5 << 20), // Pulsar's default; only a superuser may ask for it
	}, err
}

var partitionSuffix = regexp.MustCompile(`-partition-\d+$`)

// Names lists the namespace's topics.
func (c *Client) Names(ctx context.Context) ([]string, error) {
	var names []string
	err := c.admin.get(ctx, "/admin/v2/persistent/"+c.admin.namespace, &names)
	for i, name := range names {
		names[i] = partitionSuffix.ReplaceAllString(strings.TrimPrefix(name, c.admin.topic("")), "")
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// CreateTopic creates a partitioned topic, with the namespace's policies. It returns false if the topic exists.
func (c *Client) CreateTopic(ctx context.Context, name string, partitions int32) (made bool, err error) {
	if _, err := c.count(ctx, name); !errors.Is(err, log.ErrUnknownTopic) { // this takes fewer rights
		return false, err
	}
	_, _, err = c.admin.call(ctx, http.MethodPut, c.admin.path(name)+"/partitions?createLocalTopicOnly=true", partitions)
	switch {
	case status(err) == http.StatusConflict:
		return false, nil
	case err != nil:
		return false, fmt.Errorf("create topic %s with %d partitions: %w", name, partitions, err)
	}
	return true, nil
}

// GrowTopic raises a topic to a number of partitions, if it has fewer.
func (c *Client) GrowTopic(ctx context.Context, name string, partitions int32) error {
	n, err := c.count(ctx, name)
	if err == nil && max(n, 1) < partitions {
		_, _, err = c.admin.call(ctx, http.MethodPost, c.admin.path(name)+"/partitions?updateLocalTopicOnly=true", partitions)
	}
	if err != nil {
		return fmt.Errorf("increase topic %s to %d partitions: %w", name, partitions, err)
	}
	return nil
}
