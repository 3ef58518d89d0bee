package groups

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
)

// StateTopic names the topic in which a region keeps its translation of an origin's offsets. Only the last record of each partition
// counts. It is JSON, compressed with gzip, which also gives it a checksum.
func StateTopic(deployment string, origin crdt.RegionID) string {
	return "watershed-offsets." + deployment + "." + string(origin)
}

const (
	reportPartition   = iota // a report, after each interval
	pairingsPartition        // a list of pairings, less often
	statePartitions
)

// maxStored keeps a record below Kafka's default limit, and maxDecoded bounds its JSON.
const maxStored, maxDecoded = 900 << 10, 32 << 20

// stateSettings roll segments often, since Kafka never compacts the active one. Without them the topic is only larger.
var stateSettings = map[string]string{"cleanup.policy": "compact", "segment.ms": "14400000"}

var errUnreadable = errors.New("its last record is not a mirror's")

// report is read by standby mirrors, by the nodes, and by the origin's mirror.
type report struct {
	Writer  string    `json:"writer"`
	Written time.Time `json:"written"`
	Error   string    `json:"error,omitempty"` // why groups may be missing
	Groups  []record  `json:"groups"`

	Untranslated []Status `json:"untranslated,omitempty"`
	// Decodes and Encodes say that the writer reads and writes marks in base64. Mirrors of the previous release check both.
	Decodes bool `json:"decodes,omitempty"`
	Encodes bool `json:"encodes,omitempty"`
}

// record is what outlives the process of a group.
type record struct {
	Status
	trail
	crossing
}

var compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// encode returns a record's value, and whether that is small enough.
func encode(v any) (value []byte, fits bool) {
	text, err := json.Marshal(v)
	var b bytes.Buffer
	w := compressors.Get().(*gzip.Writer)
	defer compressors.Put(w)
	w.Reset(&b)
	_, _ = w.Write(text) // a buffer takes everything
	_ = w.Close()
	return b.Bytes(), err == nil && len(text) <= maxDecoded && b.Len() <= maxStored
}

func decode(value []byte, v any) error {
	r, err := gzip.NewReader(bytes.NewReader(value))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(r, maxDecoded))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// encodePairings thins the checkpoints until they fit into a record.
func encodePairings(list []pairing) []byte {
	for n := maxCheckpoints; ; n /= 2 {
		for i := range list {
			list[i].Checkpoints = list[i].Checkpoints.thinned(n)
		}
		if value, fits := encode(list); fits || n <= 2 {
			return value
		}
	}
}

// readLast decodes the last record of a partition, if there is one, and returns the partition's end.
func readLast(ctx context.Context, from Reader, topic string, index int32, v any) (end int64, err error) {
	p := log.Partition{Topic: topic, Index: index}
	spans, err := from.Spans(ctx, topic)
	end = spans[p].End
	if len(spans) > 0 && len(spans) < statePartitions {
		return 0, fmt.Errorf("topic %s has too few partitions: increase them to %d", topic, statePartitions)
	}
	if errors.Is(err, log.ErrUnknownTopic) || (err == nil && end == spans[p].Start) {
		return end, nil
	}
	var records []log.Record
	if err == nil {
		records, _, err = from.Fetch(ctx, p, end-1, maxStored)
	}
	if err == nil && (len(records) == 0 || decode(records[0].Value, v) != nil) {
		err = errUnreadable
	}
	if err != nil {
		return end, fmt.Errorf("read topic %s: %w", topic, err)
	}
	return end, nil
}

// load is readLast for the mirror's own state. It can do without that, so it ignores a damaged record.
func (t *Translator) load(ctx context.Context, index int32, v any) (end int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := t.c.Local()
	if err != nil {
		return 0, err
	}
	topic := StateTopic(t.c.Deployment, t.c.Origin)
	end, err = readLast(ctx, c, topic, index, v)
	switch {
	case errors.Is(err, errUnreadable):
		t.warn("the stored state is ignored", err)
		return end, nil
	case err == nil && end == 0 && index == reportPartition:
		if _, err = c.CreateTopic(ctx, topic, statePartitions, t.c.Replicas, stateSettings); err != nil {
			err = fmt.Errorf("%w; let the mirror create the topic, or create it with %d partitions and cleanup.policy=compact", err, statePartitions)
		}
	}
	return end, err
}

func (t *Translator) store(ctx context.Context, index int32, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := t.c.Local()
	if err != nil {
		return err
	}
	return c.Append(ctx, log.Message{Topic: StateTopic(t.c.Deployment, t.c.Origin), Partition: index, Key: []byte("state"), Value: value})
}

// theirReport returns that of the origin's mirror about this region's groups. It is empty if there is none.
func (t *Translator) theirReport(ctx context.Context) (r report, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := t.c.Remote()
	if err != nil {
		return r, err
	}
	if _, err := readLast(ctx, c, StateTopic(t.c.Deployment, t.c.Region), reportPartition, &r); err != nil {
		return report{}, fmt.Errorf("region %s: %w", t.c.Origin, err)
	}
	return r, nil
}

// theirTrail returns what the origin's mirror remembers of a group.
func (t *Translator) theirTrail(ctx context.Context, topic, group string) (trail, error) {
	r, err := t.theirReport(ctx)
	found, _ := lists.Find(r.Groups, func(g record) bool { return g.Topic == topic && g.Group == group })
	return found.trail, err
}
