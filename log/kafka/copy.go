package kafka

import (
	"context"
	"errors"
	"maps"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
)

// MakeCopy creates the topic that takes every record of another one with its timestamp, and keeps it for ever. If that exists, MakeCopy
// only raises it to that many partitions.
func (c *Client) MakeCopy(ctx context.Context, name, of string, partitions int32) error {
	original, err := c.Settings(ctx, of)
	if err != nil {
		return err
	}
	settings := map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "message.timestamp.type": "CreateTime"}
	for key, value := range original { // a broker refuses settings that its version lacks
		switch key {
		case messageBytesKey, "message.timestamp.after.max.ms":
			settings[key] = value
		case "message.timestamp.before.max.ms", "message.timestamp.difference.max.ms":
			settings[key] = strconv.FormatInt(math.MaxInt64, 10)
		}
	}
	if made, err := c.createRoomy(ctx, name, partitions, settings); made || err != nil {
		return err
	}
	return c.GrowTopic(ctx, name, partitions, 0)
}

// createRoomy creates a topic with a higher max.message.bytes than in settings, as far as the cluster allows. That limit counts
// compressed bytes, and a record's producer may have compressed it better than its copy will be.
func (c *Client) createRoomy(ctx context.Context, name string, partitions int32, settings map[string]string) (made bool, err error) {
	const hostedLimit = 8 << 20 // for clusters whose policy refuses more
	least, unknown := strconv.Atoi(settings[messageBytesKey])
	for _, limit := range []int{maxRecord + usualBatch, hostedLimit} {
		if unknown != nil || limit <= least {
			break
		}
		roomy := maps.Clone(settings)
		roomy[messageBytesKey] = strconv.Itoa(limit)
		made, err = c.CreateTopic(ctx, name, partitions, 0, roomy)
		if !errors.Is(err, kerr.PolicyViolation) && !errors.Is(err, kerr.InvalidConfig) && !errors.Is(err, kerr.InvalidRequest) {
			return made, err
		}
	}
	return c.CreateTopic(ctx, name, partitions, 0, settings)
}
