package processor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// The contract's bounds for folds.
const (
	maxState    = 64 << 10 // bytes
	maxTimers   = 256
	maxName     = 128       // bytes
	maxGiven    = 128 << 10 // bytes of the rows of one call
	lastTime    = 253402300799999
	enoughBytes = 4 << 20 // of a response
	enoughTime  = time.Second
	maxWarnings = 8
)

func (s *server) Fold(_ context.Context, request *processorv1.FoldRequest) (*processorv1.FoldResponse, error) {
	name := s.name + "." + request.Function
	f := s.functions[request.Function]
	switch {
	case f.fold == nil:
		return nil, status.Errorf(codes.FailedPrecondition, "UDF server %s has no fold %s", s.name, request.Function)
	case request.Version != uint32(f.version) || len(request.Takes) != len(f.takes):
		return nil, status.Errorf(codes.FailedPrecondition, "%s has version %d and takes %d fields here, and was called as version %d with %d fields: run the version of the UDF that the job expects", name,
			f.version, len(f.takes), request.Version, len(request.Takes))
	}
	s.turn.Lock()
	defer s.turn.Unlock()
	response, err := f.fold(request)
	if errors.As(err, new(machineError)) {
		tryLater(name, err)
	}
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "%s: %v", name, err)
	}
	return response, nil
}

// step answers one request to a fold.
type step[State, Record, Row any] struct {
	takes, gives []field
	fold         func(*State, Event[Record], *Out[Row]) error
	request      *processorv1.FoldRequest
	nulls        []map[uint32]bool
	zero         []byte // the JSON of a state that need not be kept
	response     *processorv1.FoldResponse
	size         int
	until        time.Time
	enough       bool

	// The current key's, as the last call left them. The state is JSON, so that each call sees what a later request would
	// bring.
	state  []byte
	timers map[string]int64
}

func answerFold[State, Record, Row any](takes, gives []field, fold func(*State, Event[Record], *Out[Row]) error,
	request *processorv1.FoldRequest) (*processorv1.FoldResponse, error) {
	count := 0
	for _, k := range request.Keys {
		count += int(k.Events)
	}
	if times, places := len(request.Times.GetInts()), len(request.Places.GetInts()); times != count || places != count {
		return nil, fmt.Errorf("malformed request for a stateful UDF: it has %d values in `times` and %d in `places` for %d events, want one of each per event; this is a bug in the caller, normally a Watershed node, and not in your UDF", times, places, count)
	}
	if err := fits(takes, &processorv1.MapRequest{Count: uint32(count), Takes: request.Takes}); err != nil {
		return nil, err
	}
	s := &step[State, Record, Row]{takes: takes, gives: gives, fold: fold, request: request, nulls: nullsOf(request.Takes),
		response: &processorv1.FoldResponse{Times: &processorv1.Column{}}, until: time.Now().Add(enoughTime)}
	s.zero, _ = json.Marshal(new(State)) // where that fails, each call says so
	for range gives {
		s.response.Gives = append(s.response.Gives, &processorv1.Column{})
	}
	for i, first := 0, 0; i < len(request.Keys) && !s.enough; i++ {
		done, err := s.key(request.Keys[i], first)
		if err != nil {
			return nil, err
		}
		s.response.Keys, first = append(s.response.Keys, done), first+int(request.Keys[i].Events)
	}
	return s.response, nil
}

// key folds a key whose first event is at index first in the request.
func (s *step[State, Record, Row]) key(asked *processorv1.FoldKey, first int) (*processorv1.FoldedKey, error) {
	var key map[string]any
	d := json.NewDecoder(strings.NewReader(asked.Key))
	if d.UseNumber(); d.Decode(&key) != nil {
		return nil, fmt.Errorf("malformed request for a stateful UDF: the key %.60q is not a JSON object; this is a bug in the caller, normally a Watershed node, and not in your UDF", asked.Key)
	}
	s.state, s.timers = asked.State, make(map[string]int64, len(asked.Timers))
	for _, t := range asked.Timers {
		s.timers[t.Name] = t.At
	}
	touched := int64(math.MinInt64) // overdue timers fire at this time
	if asked.Touched != nil {
		touched = *asked.Touched
	}
	done, rows := &processorv1.FoldedKey{}, len(s.response.Times.Ints)
	for !s.enough {
		at, upto := first+int(done.Events), asked.End-1
		if done.Events < asked.Events {
			upto = s.request.Places.Ints[at]
		}
		var err error
		name, due := s.firstTimer()
		now := max(due, touched)
		if name != "" && now <= upto {
			delete(s.timers, name)
			err = s.call(Event[Record]{Key: key, Time: due, Timer: name}, now)
		} else if done.Events < asked.Events {
			name, touched, done.Events = "", upto, done.Events+1
			e := Event[Record]{Key: key, Time: s.request.Times.Ints[at], Record: new(Record), Late: s.request.Times.Ints[at] < upto}
			if err = read(reflect.ValueOf(e.Record).Elem(), s.takes, s.request.Takes, s.nulls, at); err == nil {
				err = s.call(e, upto)
			}
		} else {
			break
		}
		if ofMachine(err, false) {
			return nil, machineError{err}
		}
		if err != nil {
			refusal := &processorv1.FoldRefusal{Timer: name, At: now, Reason: short(err.Error())}
			if name == "" {
				refusal.Event, refusal.At = done.Events-1, 0
			}
			done.Refusals = append(done.Refusals, refusal)
			s.size += maxReason + maxName
		}
		s.enough = s.size > enoughBytes || time.Now().After(s.until)
	}
	for name, at := range s.timers {
		done.Timers = append(done.Timers, &processorv1.Timer{Name: name, At: at})
	}
	done.State, done.Rows = s.state, uint32(len(s.response.Times.Ints)-rows)
	s.size += len(s.state) + len(s.timers)*(maxName+16)
	return done, nil
}

func (s *step[State, Record, Row]) firstTimer() (first string, due int64) {
	for name, at := range s.timers {
		if first == "" || at < due || at == due && name < first {
			first, due = name, at
		}
	}
	return first, due
}

// call calls the fold at the time now and keeps its effects, or returns why they are discarded.
func (s *step[State, Record, Row]) call(e Event[Record], now int64) error {
	var out Out[Row]
	var text []byte
	state := new(State)
	_, err := guarded(func(state *State, _ []Row) (_ []Row, err error) {
		if len(s.state) > 0 {
			if err := json.Unmarshal(s.state, state); err != nil {
				return nil, fmt.Errorf("the state can't be read: %w", err)
			}
		}
		if err = s.fold(state, e, &out); err == nil && !out.Forgotten {
			text, err = json.Marshal(state)
		}
		return nil, err
	}, state, nil)
	if err != nil {
		return err
	}
	if len(text) > maxState {
		return fmt.Errorf("the state has %d bytes, more than %d, the limit for one key of a stateful UDF: store less per key", len(text), maxState)
	}
	size, err := given(s.gives, out.Rows)
	if err != nil {
		return err
	}
	timers := map[string]int64{}
	if !out.Forgotten {
		if timers, err = s.timed(out.Timers, e, now); err != nil {
			return err
		}
	}
	s.state, s.timers = text, timers
	if bytes.Equal(text, s.zero) || string(text) == "{}" {
		s.state = nil
	}
	if text != nil {
		s.inspect(state)
	}
	for i := range out.Rows {
		write(reflect.ValueOf(&out.Rows[i]).Elem(), s.gives, s.response.Gives, uint32(len(s.response.Times.Ints)))
		s.response.Times.Ints = append(s.response.Times.Ints, now)
	}
	s.size += size + 8*len(out.Rows)
	return nil
}

// inspect warns of a state that does not come back from JSON as it is.
func (s *step[State, Record, Row]) inspect(state *State) {
	if len(s.response.Warnings) == maxWarnings {
		return
	}
	if what := changed(reflect.ValueOf(state)); what != "" && !slices.Contains(s.response.Warnings, "state"+what) {
		s.response.Warnings = append(s.response.Warnings, "state"+what)
	}
}

// given checks the rows of one call, and returns their size.
func given[Row any](gives []field, rows []Row) (size int, err error) {
	for i := range rows {
		for _, f := range gives {
			value := reflect.Indirect(reflect.ValueOf(&rows[i]).Elem().Field(f.index))
			switch size += 8; value.Kind() {
			case reflect.String:
				size += value.Len()
			case reflect.Float64:
				if x := value.Float(); math.IsNaN(x) || math.IsInf(x, 0) {
					return 0, fmt.Errorf("%s: %v is no finite number", f.name, x)
				}
			}
		}
	}
	if size > maxGiven {
		return 0, fmt.Errorf("the stateful UDF emitted more than %d bytes of rows in one call: emit fewer or smaller rows", maxGiven)
	}
	return size, sound(gives, rows)
}

// timed returns the timers after a call that was made at now.
func (s *step[State, Record, Row]) timed(changes map[string]int64, e Event[Record], now int64) (map[string]int64, error) {
	if len(changes) == 0 {
		return s.timers, nil
	}
	timers, after := maps.Clone(s.timers), e.Time
	if e.Record != nil { // or a timer could set itself for ever
		after -= s.request.Past
	}
	for name, at := range changes {
		switch {
		case at == Cancelled:
			delete(timers, name)
		case name == "" || len(name) > maxName || !utf8.ValidString(name):
			return nil, fmt.Errorf("a timer's name must be UTF-8 text of 1 to %d bytes, not %.60q", maxName, name)
		case at <= after || at > lastTime:
			return nil, fmt.Errorf("the timer %s is set for %d, which is out of range: want a Unix time in milliseconds after %d (the event's time is %d)", name, at, after, e.Time)
		case s.request.Past == 0:
			timers[name] = max(at, now)
		default:
			timers[name] = at
		}
	}
	if len(timers) > maxTimers {
		return nil, fmt.Errorf("the key has more than %d timers, the limit for one key of a stateful UDF: set fewer timers", maxTimers)
	}
	return timers, nil
}
