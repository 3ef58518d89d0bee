package stored

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// AddMember adds a member to a version's key.
func AddMember(h *emit.Held, v crdt.Value) {
	h.Key = v.AppendKey(h.Key)
	h.KeyValues = append(h.KeyValues, v)
}

// ReadKey adds the members of a key's JSON to a version. It reports whether they have these names.
func ReadKey(h *emit.Held, object []byte, names []string) bool {
	return json.Valid(object) && readKey(h, object, names)
}

func readKey(h *emit.Held, object []byte, names []string) bool {
	for name, text := range members(object) {
		v, ok := valueOf(text, maxDepth)
		if !ok || len(names) == 0 || string(name) != names[0] {
			return false
		}
		AddMember(h, v)
		names = names[1:]
	}
	return len(names) == 0
}

// Spelled returns the number, flag or list that a text is the JSON of.
func Spelled(text string) (v crdt.Value, ok bool) {
	if text != "true" && text != "false" && strings.IndexAny(text[:min(len(text), 1)], "-0123456789[") != 0 {
		return v, false
	}
	return Value([]byte(text))
}

// Spellings returns the values of a type that a column of texts writes as this one. A text comes first.
func Spellings(text string, of plan.RowType) []crdt.Value {
	var values []crdt.Value
	if _, notFinite := special.Number(text); notFinite || of == plan.RowAny || of == plan.RowText || of == plan.RowTime {
		values = append(values, crdt.Text(text))
	}
	if of == plan.RowText || of == plan.RowTime {
		return values
	}
	if v, ok := Spelled(text); ok {
		values = append(values, v)
	}
	return values
}

// Time returns an instant as a job.RowTime.
func Time(micros int64) crdt.Value {
	if t, ok := special.TimeOf(micros, time.Microsecond); ok {
		return crdt.Text(t.String())
	}
	return crdt.Text(times.MicroText(micros))
}

// maxGuesses bounds the keys that one version is shown under.
const maxGuesses = 64

// EachKey calls see with a version under each key that it may have. spellings has the possible values of each member.
func EachKey(h *emit.Held, spellings [][]crdt.Value, see func(*emit.Held) error) error {
	keys := 1
	for _, values := range spellings {
		keys = min(keys*len(values), maxGuesses)
	}
	h.Guessed = h.Guessed || keys > 1
	for n := range keys {
		h.Key, h.KeyValues = h.Key[:0], h.KeyValues[:0]
		for _, values := range spellings {
			AddMember(h, values[n%len(values)])
			n /= len(values)
		}
		if err := see(h); err != nil {
			return err
		}
	}
	return nil
}
