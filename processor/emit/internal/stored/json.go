package stored

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// JSON reads rows from their JSON, one after another. It is not safe for concurrent use.
type JSON struct {
	emit.Held // the last row

	keys       []string
	generation string
	named      bool   // the last row names the generation
	values     []byte // of the last row, with their names
}

// NewJSON returns a reader of the rows of a spec.
func NewJSON(spec emit.Spec) *JSON {
	return &JSON{keys: spec.Stage.Key, generation: spec.GenerationName()}
}

// ReadRanked reads what emit.Spec.AppendRanked writes, and reports whether it is a row that names the spec's generation.
func (r *JSON) ReadRanked(text []byte) bool { return r.Read(text) && r.named }

// Read reports whether a text is a row with the members of the job's key.
func (r *JSON) Read(text []byte) bool {
	Reset(&r.Held)
	r.values, r.named = r.values[:0], false
	if !json.Valid(text) {
		return false
	}
	// The values stand between key and revision. Their names may be those of members that only some sinks add.
	keyed, ranked := false, false
	for name, value := range members(text) {
		ranked = ranked || string(name) == "revision"
		if keyed && !ranked {
			r.values = append(appendName(r.values, string(name)), value...)
		} else if !r.readMember(name, value) {
			return false
		}
		keyed = keyed || string(name) == "key"
	}
	r.Sum = Sum(r.values)
	return keyed && ranked && len(r.KeyValues) == len(r.keys)
}

func (r *JSON) readMember(name, value []byte) bool {
	var err error
	switch string(name) {
	case "window_start":
		err = readTime(&r.Start, value)
	case "window_end":
		err = readTime(&r.End, value)
	case "sweep":
		err = readTime(&r.Sweep, value)
	case "key":
		return readKey(&r.Held, value, r.keys)
	case "revision":
		r.Revision, err = strconv.ParseUint(string(value), 10, 64)
	case "epoch":
		r.Epoch, err = strconv.ParseUint(string(value), 10, 64)
	case "complete":
		r.Complete = string(value) == "true"
	case "retracted":
		r.Hidden = string(value) == "true"
	case "shard":
		r.Shard = string(unquote(value))
	case "generation":
		r.named = string(unquote(value)) == r.generation
	}
	return err == nil
}

func readTime(ms *int64, value []byte) error {
	if string(value) == "null" {
		return nil
	}
	var t time.Time
	err := t.UnmarshalJSON(value)
	*ms = t.UnixMilli()
	return err
}

// Member returns a value of a row that Read has accepted, or null.
func Member(row []byte, name string) (v crdt.Value) {
	for found, text := range members(row) {
		if string(found) == name {
			v, _ = valueOf(text, maxDepth)
			break
		}
	}
	return v
}

func appendName(b []byte, name string) []byte { return append(append(append(b, 0), name...), 0) }

// ExpectJSON implements emit.Target.Expect for a target that keeps the JSON of every row.
func ExpectJSON(stage *plan.Stage, all []rows.Row) []emit.Expected {
	columns, printer := stage.ValueColumns(), rows.NewJSON(stage)
	expected := make([]emit.Expected, len(all))
	var values []byte
	for i := range all {
		values = values[:0]
		for at, v := range all[i].Values {
			values = printer.AppendValue(appendName(values, columns[at].Name), at, v)
		}
		expected[i] = emit.Expected{Sum: Sum(values), Kept: true}
	}
	return expected
}
