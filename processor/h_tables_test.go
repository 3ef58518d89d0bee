package processor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// tableOf returns a job that selects n from a table with these members.
func tableOf(t testing.TB, members string) *job.Job {
	return parseJob(t, "{name: t, sources: [{topic: t, table: true, "+members+"}], select: {n: n}}")
}

func upsert(key, value string) log.Record {
	r := log.Record{Timestamp: 5}
	if key != "" {
		r.Key = []byte(key)
	}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

// loggedAt returns a record of row id with the log's timestamp.
func loggedAt(timestamp int64, id int, value string) log.Record {
	r := upsert(fmt.Sprintf(`{"id":%d}`, id), value)
	r.Timestamp = timestamp
	return r
}

// versions gathers the slots that the logs of a job's tables give.
type versions struct {
	t       *testing.T
	job     *job.Job
	input   uint16 // that is read next
	life    uint32 // the incarnation of its topic
	schemas numbered
	deltas  []crdt.Delta
	told    []string // the outcomes other than counted, with their reasons
	at      int      // in deltas, from 1
}

// read takes a region's log in one batch, and checks that single records give the same bytes.
func (v *versions) read(region crdt.RegionID, records ...log.Record) *versions {
	v.t.Helper()
	for i := range records {
		records[i].Offset = int64(i)
	}
	var merged [2]map[string]string
	for i, size := range []int{1, len(records)} {
		told, deltas := v.fold(region, records, size)
		merged[i] = map[string]string{}
		for _, d := range deltas {
			if old, ok := merged[i][string(d.Slot.Key)]; ok {
				d.Cell, _ = crdt.MergeCells(nil, []byte(old), d.Cell)
			}
			merged[i][string(d.Slot.Key)] = string(d.Cell)
		}
		if i == 1 {
			v.told, v.deltas = append(v.told, told...), append(v.deltas, deltas...)
		}
	}
	if fmt.Sprint(merged[0]) != fmt.Sprint(merged[1]) {
		v.t.Errorf("single records give %q, and one batch gives %q", merged[0], merged[1])
	}
	return v
}

func (v *versions) fold(region crdt.RegionID, records []log.Record, size int) (told []string, deltas []crdt.Delta) {
	const shards = 3
	stage := v.job.First().Stage()
	in := &stage.Inputs[v.input]
	feed, source := NewBatcher(stage.Plan, crdt.GenerationID{}, region, shards), crdt.Source{Input: v.input, Region: region, Topic: in.Topic, Incarnation: v.life}
	layout := DeclaredLayout(in)
	layout.Writers = v.schemas
	layout.Deployment = "shop"
	_, err := feed.Add(source, layout, slices.Repeat([]crdt.Point{crdt.FirstPoint(source, 0)}, shards))
	v.check(err)
	reader, err := feed.Reader(source)
	v.check(err)
	reader.Observe()
	for batch := range slices.Chunk(records, size) {
		v.check(reader.ReadAll(batch, func(_ *log.Record, d Decision) {
			if d.Outcome != crdt.Counted || d.Reason != "" {
				told = append(told, strings.TrimSpace(d.Outcome.String()+" "+d.Reason))
			}
		}))
		for shard := range shards {
			a := feed.Flush(shard)
			v.check(a.Validate(stage.Cells().Schema))
			for _, d := range a.Deltas {
				if d.Slot.Time != rows.SweepsTime && int(keyspace.ShardOf(stage.Keys().ShardKey(d.Slot.Key), shards)) != shard {
					v.t.Errorf("shard %d gets the key %q", shard, d.Slot.Key)
				}
			}
			deltas = append(deltas, a.Deltas...)
		}
	}
	return told, deltas
}

func (v *versions) check(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *versions) Next() bool { v.at++; return v.at <= len(v.deltas) }

func (v *versions) Slot() crdt.Slot { return v.deltas[v.at-1].Slot }

func (v *versions) Cell() []byte { return v.deltas[v.at-1].Cell }

func (v *versions) Err() error { return nil }

func (v *versions) SeekGE(s crdt.Slot) bool {
	v.at, _ = slices.BinarySearchFunc(v.deltas, crdt.Delta{Slot: s}, bySlot)
	return v.Next()
}

func bySlot(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) }

func (v *versions) rewind() {
	slices.SortStableFunc(v.deltas, bySlot)
	v.at = 0
}

// want compares the rows as "key=n", deleted ones as "key=-", and the beginnings of what was told.
func (v *versions) want(want string, told ...string) {
	v.t.Helper()
	for _, hidden := range []bool{true, false} {
		span, got := job.Everything(), []string(nil)
		span.Hidden = hidden
		v.rewind()
		v.check(v.job.Rows(span, v, func(r *job.Row) error {
			var b []byte
			for _, member := range r.KeyValues[:len(r.KeyValues)-1] {
				b = member.AppendJSON(b)
			}
			if b = append(b, '='); r.Hidden {
				b = append(b, '-')
			} else {
				b = r.Values[0].AppendJSON(b)
			}
			got = append(got, string(b))
			return nil
		}))
		slices.Sort(got)
		if wanted := slices.DeleteFunc(strings.Fields(want), func(s string) bool { return !hidden && strings.HasSuffix(s, "-") }); !slices.Equal(got, wanted) {
			v.t.Errorf("the rows are %q, want %q", got, wanted)
		}
	}
	if !slices.EqualFunc(v.told, told, strings.HasPrefix) {
		v.t.Errorf("told %q, want %q", v.told, told)
	}
}

// written returns a JSON object as the schema of an id has it; as it is for the id 0.
func (v *versions) written(id int32, object string) []byte {
	if id == 0 {
		return []byte(object)
	}
	s := v.schemas[id-1]
	convert, err := encode.FromJSON(s, s.Types[0])
	v.check(err)
	value, err := convert(schema.AppendHeader(nil, s.Format, id, []int{0}), []byte(object))
	v.check(err)
	return value
}

func (v *versions) register(format schema.Format, texts ...string) {
	for _, text := range texts {
		s, err := schema.Parse(format, []schema.File{{Name: "r.proto", Text: text}})
		v.check(err)
		v.schemas = append(v.schemas, s)
	}
}
