package kafka

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"

	"github.com/watershed-db/watershed/log"
)

// MirrorMakerCopy is a topic that MirrorMaker 2 copies to a cluster. The name of the copy is not recorded anywhere.
type MirrorMakerCopy struct {
	From  string // MirrorMaker's name of the cluster that it copies from
	Topic string // in that cluster
}

const (
	// offsetsPrefix and offsetsSuffix surround the source cluster's name in the name of the topic where MirrorMaker records
	// its progress. Under Kafka Connect it uses connectOffsets instead, unless that topic was renamed.
	offsetsPrefix, offsetsSuffix = "mm2-offsets.", ".internal"
	connectOffsets               = "connect-offsets"
	// recentNotes bounds how many of the last notes of a partition are read: each copied partition gets one a minute while it grows.
	recentNotes = 10_000
	// maxNoteKey bounds the key of a note.
	maxNoteKey = 4 << 10
)

// MirrorMakerSources lists the clusters from which MirrorMaker copies to the one that has these topics, sorted by name.
func MirrorMakerSources(names []string) (clusters []string) {
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, offsetsPrefix); ok {
			if cluster, ok := strings.CutSuffix(rest, offsetsSuffix); ok {
				clusters = append(clusters, cluster)
			}
		}
	}
	return clusters
}

// MirrorMakerCopies lists the topics that MirrorMaker's notes say it copies to the cluster, which has these topics. Whole is
// false if there are more notes than were read. A copy that began within the last minute may not be noted yet.
func (c *Client) MirrorMakerCopies(ctx context.Context, names []string) (copies map[MirrorMakerCopy]bool, whole bool, err error) {
	copies, whole = make(map[MirrorMakerCopy]bool), true
	for _, name := range names {
		if name != connectOffsets && len(MirrorMakerSources([]string{name})) == 0 {
			continue
		}
		spans, err := c.Spans(ctx, name)
		if err != nil {
			return nil, false, err
		}
		for p, span := range spans {
			if span.End-span.Start > recentNotes {
				span.Start, whole = span.End-recentNotes, false
			}
			if err := c.readNotes(ctx, p, span, copies); err != nil {
				return nil, false, err
			}
		}
	}
	return copies, whole, nil
}

// readNotes adds the notes of one partition. A record without a value means that a topic is no longer copied.
func (c *Client) readNotes(ctx context.Context, p log.Partition, span log.Span, to map[MirrorMakerCopy]bool) error {
	notes := make(map[string]bool) // by key: there is one for each partition of a topic
	for at := span.Start; at < span.End; {
		records, next, err := c.Fetch(ctx, p, at, 1)
		if err != nil {
			return err
		}
		for i := range records {
			notes[string(records[i].Key)] = records[i].Value != nil
		}
		at = max(next, at+1)
	}
	for key, stands := range notes {
		if copied, ok := parseNoteKey([]byte(key)); ok && stands {
			to[copied] = true
		}
	}
	return nil
}

// parseNoteKey parses the key of a note: a JSON array of the connector's name and what it reads. ok is false for connectors
// that copy no topic.
func parseNoteKey(b []byte) (MirrorMakerCopy, bool) {
	if len(b) > maxNoteKey {
		return MirrorMakerCopy{}, false
	}
	var key []json.RawMessage
	if json.Unmarshal(b, &key) != nil || len(key) != 2 {
		return MirrorMakerCopy{}, false
	}
	var of struct {
		Cluster   string `json:"cluster"`
		Topic     string `json:"topic"`
		Partition *int32 `json:"partition"`
	}
	d := json.NewDecoder(bytes.NewReader(key[1]))
	d.DisallowUnknownFields()
	if d.Decode(&of) != nil || of.Cluster == "" || of.Topic == "" || of.Partition == nil {
		return MirrorMakerCopy{}, false
	}
	return MirrorMakerCopy{From: of.Cluster, Topic: of.Topic}, true
}
