// Package maker finds out which topics MirrorMaker 2 copies to a cluster, from the records it keeps there.
package maker

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"

	"github.com/watershed-db/watershed/log"
)

// Copy is a topic that MirrorMaker 2 copies to a cluster. The name of the copy is not recorded anywhere.
type Copy struct {
	From  string // MirrorMaker's name of the cluster that it copies from
	Topic string // in that cluster
}

const (
	// offsetsPrefix and offsetsSuffix surround the source cluster's name in the name of the topic where MirrorMaker records
	// its progress. Under Kafka Connect it uses connectOffsets instead, unless that topic was renamed.
	offsetsPrefix, offsetsSuffix = "mm2-offsets.", ".internal"
	connectOffsets               = "connect-offsets"
	// recent bounds how many of the last notes of a partition are read: each copied partition gets one a minute while it grows.
	recent = 10_000
	// maxKey bounds the key of a note.
	maxKey = 4 << 10
)

// From lists the clusters from which MirrorMaker copies to the one that has these topics, sorted by name.
func From(names []string) (clusters []string) {
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, offsetsPrefix); ok {
			if cluster, ok := strings.CutSuffix(rest, offsetsSuffix); ok {
				clusters = append(clusters, cluster)
			}
		}
	}
	return clusters
}

// Copies lists the topics that MirrorMaker's notes say it copies to a cluster, which has these topics. Whole is
// false if there are more notes than were read. A copy that began within the last minute may not be noted yet.
func Copies(ctx context.Context, cluster log.Cluster, names []string) (copies map[Copy]bool, whole bool, err error) {
	copies, whole = make(map[Copy]bool), true
	for _, name := range names {
		if name != connectOffsets && len(From([]string{name})) == 0 {
			continue
		}
		spans, err := cluster.Spans(ctx, name)
		if err != nil {
			return nil, false, err
		}
		for p, span := range spans {
			if span.End-span.Start > recent {
				span.Start, whole = span.End-recent, false
			}
			if err := read(ctx, cluster, p, span, copies); err != nil {
				return nil, false, err
			}
		}
	}
	return copies, whole, nil
}

// read adds the notes of one partition. A record without a value means that a topic is no longer copied.
func read(ctx context.Context, cluster log.Cluster, p log.Partition, span log.Span, to map[Copy]bool) error {
	notes := make(map[string]bool) // by key: there is one for each partition of a topic
	for at := span.Start; at < span.End; {
		records, next, err := cluster.Fetch(ctx, p, at, 1)
		if err != nil {
			return err
		}
		for i := range records {
			notes[string(records[i].Key)] = records[i].Value != nil
		}
		at = max(next, at+1)
	}
	for key, stands := range notes {
		if c, ok := parseKey([]byte(key)); ok && stands {
			to[c] = true
		}
	}
	return nil
}

// parseKey parses the key of a note: a JSON array of the connector's name and what it reads. ok is false for connectors
// that copy no topic.
func parseKey(b []byte) (Copy, bool) {
	if len(b) > maxKey {
		return Copy{}, false
	}
	var key []json.RawMessage
	if json.Unmarshal(b, &key) != nil || len(key) != 2 {
		return Copy{}, false
	}
	var of struct {
		Cluster   string `json:"cluster"`
		Topic     string `json:"topic"`
		Partition *int32 `json:"partition"`
	}
	d := json.NewDecoder(bytes.NewReader(key[1]))
	d.DisallowUnknownFields()
	if d.Decode(&of) != nil || of.Cluster == "" || of.Topic == "" || of.Partition == nil {
		return Copy{}, false
	}
	return Copy{From: of.Cluster, Topic: of.Topic}, true
}
