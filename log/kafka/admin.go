package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// Describe returns what the cluster says about topics, by name. A topic that does not exist is left out. If this client may
// not look at a topic, its log.Topic.Refused says why.
func (c *Client) Describe(ctx context.Context, topics ...string) (map[string]log.Topic, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	details, err := c.lookUp(kadm.WithAuthorizedOps(ctx), topics...)
	if err != nil {
		return nil, err
	}
	out := make(map[string]log.Topic, len(details))
	var found []string
	for name, d := range details {
		out[name] = log.Topic{Name: name, ID: log.TopicID(d.ID), Partitions: int32(len(d.Partitions)), MaxTimestampAhead: crdt.MaxTime, Refused: d.Err,
			ReadOnly: !may(kadm.OpWrite, d.AuthorizedOperations)}
		if d.Err == nil {
			found = append(found, name)
		}
	}
	if len(found) == 0 {
		return out, nil
	}
	slices.Sort(found)
	configs, err := c.configs(ctx, found...)
	if err != nil {
		return nil, fmt.Errorf("describe topics %s: %w", strings.Join(found, ","), err)
	}
	for _, name := range found {
		t := out[name]
		rc, err := configs.On(name, nil)
		if err = errors.Join(err, rc.Err); err != nil {
			t.Refused = fmt.Errorf("its settings: %w", err)
		}
		for _, kv := range rc.Configs {
			applyConfig(&t, kv.Key, kv.MaybeValue())
		}
		out[name] = t
	}
	return out, nil
}

// Partitions returns how many partitions some topics have at this moment. It leaves out those that don't exist or can't be looked at.
func (c *Client) Partitions(ctx context.Context, topics ...string) (map[string]int32, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	details, err := c.lookUp(kadm.WithAuthorizedOps(ctx), topics...) // that option bypasses the client's cache
	counts := make(map[string]int32, len(details))
	for name, d := range details {
		switch {
		case d.Err == nil:
			counts[name] = int32(len(d.Partitions))
		case kerr.IsRetriable(d.Err):
			return nil, fmt.Errorf("look up topic %s: %w", name, d.Err)
		}
	}
	return counts, err
}

// may reports whether a client may do something with a topic. If the broker doesn't say, it assumes so.
func may(do kadm.ACLOperation, allowed []kadm.ACLOperation) bool {
	return !slices.Contains(allowed, kadm.OpDescribe) || slices.Contains(allowed, do) || slices.Contains(allowed, kadm.OpAll)
}

// forbidden reports whether a request failed because this client lacks a right. If one topic of many is forbidden, the library
// fails the whole request.
func forbidden(err error) bool {
	_, ok := errors.AsType[*kadm.AuthError](err)
	return ok && errors.Is(err, kerr.TopicAuthorizationFailed)
}

// Denied reports whether the cluster has refused a request by its ACLs or its policies.
func Denied(err error) bool {
	return slices.ContainsFunc([]error{
		log.ErrDenied, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.ClusterAuthorizationFailed, kerr.PolicyViolation,
	}, func(refusal error) bool { return errors.Is(err, refusal) })
}

// configs returns the settings of topics, each with its own error.
func (c *Client) configs(ctx context.Context, topics ...string) (kadm.ResourceConfigs, error) {
	all, err := c.adm.DescribeTopicConfigs(ctx, topics...)
	switch {
	case !forbidden(err):
		return all, err
	case len(topics) == 1:
		return kadm.ResourceConfigs{{Name: topics[0], Err: err}}, nil
	}
	all = nil
	for _, t := range topics {
		one, err := c.configs(ctx, t)
		if err != nil {
			return nil, err
		}
		all = append(all, one...)
	}
	return all, nil
}

func applyConfig(t *log.Topic, key, value string) {
	switch key {
	case "cleanup.policy":
		t.Compacted = slices.Contains(strings.Split(value, ","), "compact")
		t.OnlyCompacted = t.Compacted && !strings.Contains(value, "delete")
	case "retention.ms":
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil && ms > 0 && ms < math.MaxInt64/2 { // -1 and the greatest number mean for ever
			t.Retention = ms
		}
	case "delete.retention.ms":
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
			t.DeleteRetention = max(ms, 1) // 0 would say that it is not known
		}
	case "message.timestamp.type":
		t.LogAppendTime = value == "LogAppendTime"
	case "message.timestamp.after.max.ms":
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil && ms != math.MaxInt64 {
			t.MaxTimestampAhead = ms
		}
	}
}

// ClusterID returns the id that the cluster has given itself, or "" if it has none.
func (c *Client) ClusterID(ctx context.Context) (string, error) {
	found, err := c.adm.BrokerMetadata(ctx)
	if err != nil {
		return "", fmt.Errorf("fetch the Kafka cluster id: %w", err)
	}
	return found.Cluster, nil
}

// details returns the metadata of topics. Topics that do not exist are left out; any other error fails the call.
func (c *Client) details(ctx context.Context, topics ...string) (kadm.TopicDetails, error) {
	ds, err := c.lookUp(ctx, topics...)
	for name, d := range ds {
		if d.Err != nil {
			return nil, fmt.Errorf("look up topic %s: %w", name, d.Err)
		}
	}
	return ds, err
}

// lookUp returns the metadata of the topics that exist, each with its own error.
func (c *Client) lookUp(ctx context.Context, topics ...string) (kadm.TopicDetails, error) {
	described, err := c.adm.Metadata(ctx, topics...)
	ds := described.Topics
	if forbidden(err) {
		if len(topics) == 1 {
			return kadm.TopicDetails{topics[0]: {Topic: topics[0], Err: err}}, nil
		}
		all := kadm.TopicDetails{}
		for _, t := range topics {
			if ds, err = c.lookUp(ctx, t); err != nil {
				return nil, err
			}
			maps.Copy(all, ds)
		}
		return all, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look up topics %s: %w", strings.Join(topics, ","), err)
	}
	c.rack.learn(described.Brokers)
	maps.DeleteFunc(ds, func(_ string, d kadm.TopicDetail) bool { return errors.Is(d.Err, kerr.UnknownTopicOrPartition) })
	return ds, nil
}

// Spans retries this often, with these pauses: while a partition's leader moves, or just after a topic was created, brokers
// answer that they do not lead it.
const (
	spanTries = 10
	spanPause = 100 * time.Millisecond
)

// Spans returns the bounds of every partition of topics. It fails with log.ErrUnknownTopic if a topic does not exist. While a
// partition's leader moves it retries, for about a second.
func (c *Client) Spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	for try := 1; ; try++ {
		spans, err := c.spans(ctx, topics...)
		moving := errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.LeaderNotAvailable) ||
			errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, kerr.UnknownLeaderEpoch)
		if !moving || try == spanTries {
			return spans, err
		}
		if !clock.Sleep(ctx, spanPause) {
			return nil, err
		}
	}
}

func (c *Client) spans(ctx context.Context, topics ...string) (map[log.Partition]log.Span, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	starts, err := c.adm.ListStartOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("list the start offsets of %s: %w", strings.Join(topics, ","), asLogError(err))
	}
	ends, err := c.adm.ListCommittedOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("list the end offsets of %s: %w", strings.Join(topics, ","), err)
	}
	out := make(map[log.Partition]log.Span)
	var first error
	fold := func(o kadm.ListedOffset, set func(*log.Span)) {
		p := log.Partition{Topic: o.Topic, Index: o.Partition}
		if o.Err != nil {
			first = errors.Join(first, fmt.Errorf("list offsets of %s: %w", p, asLogError(o.Err)))
			return
		}
		s := out[p]
		set(&s)
		out[p] = s
	}
	starts.Each(func(o kadm.ListedOffset) { fold(o, func(s *log.Span) { s.Start = o.Offset }) })
	ends.Each(func(o kadm.ListedOffset) { fold(o, func(s *log.Span) { s.End = o.Offset }) })
	if first != nil {
		return nil, first
	}
	return out, nil
}

// asLogError wraps a broker's error in the error of package log that stands for it, if there is one.
func asLogError(err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
		return fmt.Errorf("%w: %w", log.ErrUnknownTopic, err)
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("%w: %w", log.ErrDenied, err)
	}
	return err
}

// DeleteTopic deletes a topic with its records.
func (c *Client) DeleteTopic(ctx context.Context, name string) error {
	if _, err := c.adm.DeleteTopic(ctx, name); err != nil {
		return fmt.Errorf("delete topic %s: %w", name, asLogError(err))
	}
	return nil
}

// Names lists the cluster's topics, except Kafka's internal ones.
func (c *Client) Names(ctx context.Context) ([]string, error) {
	found, err := c.adm.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	return found.Names(), nil
}

// Settings returns the settings in force for a topic, including those inherited from the cluster.
func (c *Client) Settings(ctx context.Context, topic string) (map[string]string, error) {
	configs, err := c.adm.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("describe the configuration of topic %s: %w", topic, err)
	}
	rc, err := configs.On(topic, nil)
	if err = errors.Join(err, rc.Err); err != nil {
		return nil, fmt.Errorf("describe the configuration of topic %s: %w", topic, asLogError(err))
	}
	out := make(map[string]string, len(rc.Configs))
	for _, kv := range rc.Configs {
		out[kv.Key] = kv.MaybeValue()
	}
	return out, nil
}

// GrowTopic raises a topic to at least the given number of partitions, and its message limit to at least messageBytes if the
// cluster allows that.
func (c *Client) GrowTopic(ctx context.Context, topic string, partitions int32, messageBytes int) error {
	details, err := c.details(ctx, topic)
	if err != nil {
		return err
	}
	if int(partitions) > len(details[topic].Partitions) {
		resp, err := c.adm.UpdatePartitions(ctx, int(partitions), topic)
		if err == nil {
			err = resp.Error()
		}
		if err != nil {
			return fmt.Errorf("increase topic %s to %d partitions: %w", topic, partitions, err)
		}
	}
	if messageBytes == 0 {
		return nil
	}
	settings, err := c.Settings(ctx, topic)
	if err != nil {
		return err
	}
	if n, err := strconv.Atoi(settings[messageBytesKey]); err == nil && n >= messageBytes {
		return nil
	}
	err = c.Configure(ctx, topic, messageBytesKey, strconv.Itoa(messageBytes))
	if refusesSetting(err) { // only a record that needs the room has to fail
		c.logger.Warn("the cluster does not let a topic take larger records", "error", err)
		return nil
	}
	return err
}

// Configure changes one setting of a topic.
func (c *Client) Configure(ctx context.Context, topic, key, value string) error {
	resp, err := c.adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	for _, r := range resp {
		err = errors.Join(err, r.Err)
	}
	if err != nil {
		return fmt.Errorf("set %s=%s for topic %s: %w", key, value, topic, err)
	}
	return nil
}

// messageBytesKey is the setting that bounds a batch's bytes.
const messageBytesKey = "max.message.bytes"

// CommitLag commits offsets under a consumer group's name, so that standard Kafka tools show how far a job has read. Watershed
// never reads them back.
func (c *Client) CommitLag(ctx context.Context, group string, offsets map[log.Partition]int64) error {
	if len(offsets) == 0 {
		return nil
	}
	os := make(kadm.Offsets)
	for p, at := range offsets {
		os.AddOffset(p.Topic, p.Index, at, -1)
	}
	if err := c.adm.CommitAllOffsets(ctx, group, os); err != nil {
		return fmt.Errorf("commit offsets of group %s: %w", group, err)
	}
	return nil
}
