package processor

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Event is what a fold is called for: a record, or a timer that has fired.
type Event[Record any] struct {
	// Key holds the members of the job's key by name: nil, bool, json.Number or string. It must not be changed.
	Key map[string]any
	// Time is in milliseconds of event time: the record's own, or what the timer was set for.
	Time   int64
	Record *Record // nil for a timer
	Timer  string  // its name; empty for a record
	Late   bool    // the record is folded after its time: later events may have come before it
}

// Out collects the effects of one call of a fold, other than changes to the state. A test can pass an empty one and inspect
// its fields.
type Out[Row any] struct {
	Rows      []Row
	Timers    map[string]int64 // by name: a time, or Cancelled
	Forgotten bool
}

// Cancelled marks a removed timer in Out.Timers.
const Cancelled = math.MinInt64

// Give sends a row to the job's sinks.
func (o *Out[Row]) Give(row Row) { o.Rows = append(o.Rows, row) }

// Timer schedules a call of the fold for when event time reaches at, or next if it has already. Setting a timer again
// moves it.
func (o *Out[Row]) Timer(name string, at int64) {
	if o.Timers == nil {
		o.Timers = map[string]int64{}
	}
	o.Timers[name] = at
}

// Cancel removes a timer, if it is set.
func (o *Out[Row]) Cancel(name string) { o.Timer(name, Cancelled) }

// Forget drops the key's state and all its timers when the call ends. The call's rows are still sent.
func (o *Out[Row]) Forget() { o.Forgotten = true }

// Fold makes a Function from a Go function that gets each key's events in order, with a state and timers. Record and Row
// are structs as for Map, without []byte. The state is zero at first, and is stored with encoding/json after every call. A
// call that returns an error or panics changes nothing.
//
// Raise the version when the fold can't continue from older states.
func Fold[State, Record, Row any](name string, version uint16, f func(state *State, event Event[Record], out *Out[Row]) error) Function {
	made := define[Record, Row](name, version, nil)
	made.answer = nil
	made.fold = func(request *processorv1.FoldRequest) (*processorv1.FoldResponse, error) {
		return answerFold(made.takes, made.gives, f, request)
	}
	if slices.ContainsFunc(slices.Concat(made.takes, made.gives), func(f field) bool { return f.kind == processorv1.Type_TYPE_BYTES }) {
		made.mistake = errors.Join(made.mistake, fmt.Errorf("fold %s: []byte fields are not supported in the events and rows of a fold (stateful UDF): use a string", name))
	}
	if lost := unexported(reflect.TypeFor[State]()); lost != "" {
		made.mistake = errors.Join(made.mistake, fmt.Errorf("%s: the state's field %s is not exported, so JSON would not keep it when the state is saved: export the field", name, lost))
	}
	return made
}

// unexported returns a field that encoding/json leaves out of a struct without being told to, or nothing.
func unexported(t reflect.Type) string {
	if _, own := reflect.PointerTo(t).MethodByName("MarshalJSON"); own || t.Kind() != reflect.Struct {
		return ""
	}
	for i := range t.NumField() {
		if f := t.Field(i); !f.IsExported() && !f.Anonymous && f.Tag.Get("json") != "-" {
			return f.Name
		}
	}
	return ""
}
