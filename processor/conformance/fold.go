package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// foldChecks run on every fold, whatever it does.
var foldChecks = []struct {
	name string
	run  func(context.Context, *trial, *processorv1.Function) (string, error)
}{
	{"nulls, texts of all kinds and the largest numbers", hardEvents},
	{"another version, fold or number of fields", otherFold},
	{"columns that don't fit the events", misfitEvents},
}

func (t *trial) fold(ctx context.Context, r *processorv1.FoldRequest) (*processorv1.FoldResponse, error) {
	p, err := t.running(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := p.alive(ctx)
	defer cancel()
	response, err := p.client.Fold(ctx, r)
	if err != nil {
		return nil, err
	}
	rows := 0
	for i, k := range response.Keys {
		if rows += int(k.Rows); i >= len(r.Keys) || k.Events > r.Keys[i].Events {
			return nil, errors.New("the stateful UDF's response covers more keys or events than the request had: check the counts that the UDF server returns")
		}
	}
	if len(response.Keys) == 0 || len(response.Times.GetInts()) != rows {
		return nil, fmt.Errorf("the stateful UDF's response has %d keys, %d rows and %d row timestamps; want at least one key, and one timestamp per row", len(response.Keys), rows, len(response.Times.GetInts()))
	}
	return response, nil
}

// events returns a request with records as the events of one key, a second apart.
func events(f *processorv1.Function, all []record) *processorv1.FoldRequest {
	const begin = 1_700_000_000_000
	times := &processorv1.Column{}
	for i := range all {
		times.Ints = append(times.Ints, begin+1000*int64(i))
	}
	return &processorv1.FoldRequest{Function: f.Name, Version: f.Version, Times: times, Places: times, Takes: request(f, all).Takes,
		Keys: []*processorv1.FoldKey{{Key: `{"key":"one"}`, Events: uint32(len(all)), End: begin + 1000*int64(len(all))}}}
}

func hardEvents(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	response, err := t.fold(ctx, events(f, records(f, tried)))
	if err != nil {
		return "", err
	}
	k, reason := response.Keys[0], ""
	rows := &processorv1.MapRequest{Count: k.Rows}
	if _, err := answers(f, rows, &processorv1.MapResponse{Count: k.Rows, Gives: response.Gives}); err != nil {
		return "", err
	}
	if n := len(k.Refusals); n > 0 {
		reason = ", such as " + k.Refusals[n-1].Reason
	}
	return fmt.Sprintf("%d events gave %d rows and left %d bytes of state; refused: %d%s", k.Events, k.Rows, len(k.State), len(k.Refusals), reason), nil
}

// refusedFold sends a request that has to fail, and then a good one, which has to be answered.
func (t *trial) refusedFold(ctx context.Context, f *processorv1.Function, want codes.Code, spoil func(*processorv1.FoldRequest)) error {
	good := events(f, records(f, 1))
	bad := proto.Clone(good).(*processorv1.FoldRequest)
	spoil(bad)
	if _, err := t.fold(ctx, bad); status.Code(err) != want {
		return fmt.Errorf("the UDF server responded to an invalid request for a stateful UDF with the gRPC status %v; want %v", status.Code(err), want)
	}
	if _, err := t.fold(ctx, good); err != nil {
		return fmt.Errorf("a valid fold request failed after an invalid one: %w", err)
	}
	return nil
}

func otherFold(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	return "", errors.Join(
		t.refusedFold(ctx, f, codes.FailedPrecondition, func(r *processorv1.FoldRequest) { r.Version++ }),
		t.refusedFold(ctx, f, codes.FailedPrecondition, func(r *processorv1.FoldRequest) { r.Function = "nobody-knows-it" }),
		t.refusedFold(ctx, f, codes.FailedPrecondition, func(r *processorv1.FoldRequest) { r.Takes = append(r.Takes, &processorv1.Column{}) }),
	)
}

func misfitEvents(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	return "", errors.Join(
		t.refusedFold(ctx, f, codes.InvalidArgument, func(r *processorv1.FoldRequest) { r.Keys[0].Events++ }),
		t.refusedFold(ctx, f, codes.InvalidArgument, func(r *processorv1.FoldRequest) { r.Takes[0].Nulls = []uint32{1} }),
	)
}

type script struct {
	name   string
	orders []order
	want   string
}

// order is an event of the fold called script.
type order struct {
	time, place int64 // 0: its time
	do          string
	n           int64
}

// scripts checks the fold whose answers are known. Each SDK has it in the processor called Name: script takes {do text, n
// int} and gives {what text, n float}. Its state has a sum, 0 at first. For a timer it gives ("timer NAME", its time); then
// for the name "loop" it sets that timer for the same time, and for "twice" the timer "last" 10 ms later. For an event it
// does what do says:
//   - "add": adds n to the sum, and gives ("sum", the sum); "raise" does that too, sets the timer "never" at n, and raises the error "as told";
//   - "set NAME" sets a timer at n, "cancel NAME" removes it, "forget" forgets; "timers" sets n timers of other names, far ahead;
//   - "say" gives (the key's member k, and " late" behind it if it is; the event's time);
//   - "grow" puts a text of n bytes into the state; "rows" gives n rows ("", 0); "nan" gives ("", NaN); "sleep" waits for n ms;
//   - "lose" puts something into the state that JSON changes.
//
// Each key's events are sent in one request, and then each in a request of its own. Times end at 1,000.
var scripts = []script{
	{"the state goes from event to event, and forget ends it and the timers",
		[]order{{10, 0, "add", 2}, {10, 0, "add", 3}, {20, 0, "set a", 500}, {30, 0, "forget", 0}, {40, 0, "add", 1}, {50, 0, "forget", 0}},
		"10 sum 2; 10 sum 5; 40 sum 1; no state"},
	{"timers fire by time and name, before the events of their time and before the end",
		[]order{{1, 0, "set 😀", 50}, {1, 0, "set \uff5e", 50}, {2, 0, "set z", 40}, {3, 0, "set twice", 900}, {3, 0, "set end", 1000}, {50, 0, "say", 0}},
		"40 timer z 40; 50 timer \uff5e 50; 50 timer 😀 50; 50 Zürich 50; 900 timer twice 900; 910 timer last 910; set end 1000; no state"},
	{"a timer moves, and can be cancelled",
		[]order{{1, 0, "set a", 50}, {2, 0, "set b", 60}, {3, 0, "set a", 70}, {4, 0, "cancel b", 0}, {5, 0, "cancel c", 0}},
		"70 timer a 70; no state"},
	{"a late event says so, and a timer that it sets for the past fires next",
		[]order{{10, 100, "set a", 20}, {30, 100, "say", 0}, {100, 0, "say", 0}},
		"100 timer a 100; 100 Zürich late 30; 100 Zürich 100; no state"},
	{"an error changes nothing, and neither does a timer that is not later than what sets it",
		[]order{{1, 0, "add", 1}, {2, 0, "raise", 500}, {3, 0, "set a", 3}, {4, 0, "set loop", 5}, {6, 0, "add", 1}},
		"1 sum 1; 6 sum 2; refused 1 2 loop@5"},
	{"too much state, too many rows or timers, and what is no number are refused",
		[]order{{1, 0, "grow", 66_000}, {2, 0, "rows", 8193}, {3, 0, "timers", 257}, {4, 0, "nan", 0}, {5, 0, "set " + strings.Repeat("n", 129), 9},
			{6, 0, "set a", 1 << 50}, {7, 0, "grow", 65_000}, {8, 0, "add", 1}},
		"8 sum 1; refused 0 1 2 3 4 5"},
}

// past is FoldRequest.past for overdueScripts.
const past = 10

// overdueScripts are like scripts, for a job whose timers keep their time.
var overdueScripts = []script{
	{"timers that a late event sets for the past fire next, and keep their times",
		[]order{{10, 100, "set twice", 20}, {30, 100, "say", 0}, {40, 100, "set loop", 50}, {60, 200, "set a", 70}},
		"100 timer twice 20; 100 timer last 30; 100 Zürich late 30; 200 timer a 70; refused loop@100; no state"},
	{"an event may set a timer before its own time, within a bound",
		[]order{{50, 0, "set a", 41}, {60, 0, "set b", 60}, {70, 0, "set c", 60}},
		"50 timer a 41; 60 timer b 60; refused 2; no state"},
	{"a state that JSON changes is kept and warned of", []order{{1, 0, "lose", 7}}, "a warning"},
}

func scriptRequest(f *processorv1.Function, keys ...[]order) *processorv1.FoldRequest {
	do, n := &processorv1.Column{}, &processorv1.Column{}
	r := &processorv1.FoldRequest{Function: f.Name, Version: f.Version, Times: &processorv1.Column{}, Places: &processorv1.Column{}, Takes: []*processorv1.Column{do, n}}
	for _, orders := range keys {
		r.Keys = append(r.Keys, &processorv1.FoldKey{Key: `{"k":"Zürich"}`, Events: uint32(len(orders)), End: 1000})
		for _, o := range orders {
			r.Times.Ints, r.Places.Ints = append(r.Times.Ints, o.time), append(r.Places.Ints, max(o.time, o.place))
			do.Texts, n.Ints = append(do.Texts, o.do), append(n.Ints, o.n)
		}
	}
	return r
}

// play has the script fold a key's events, with a limit on the events per request, and returns the results.
func (t *trial) play(ctx context.Context, f *processorv1.Function, orders []order, most int, past int64) (string, error) {
	var told, refused []string
	k := &processorv1.FoldedKey{}
	due := func(x *processorv1.Timer) bool { return x.At < 1000 }
	for first, requests := 0, 0; first < len(orders) || slices.ContainsFunc(k.Timers, due); first += int(k.Events) {
		last := min(first+most, len(orders))
		r := scriptRequest(f, orders[first:last])
		r.Keys[0].State, r.Keys[0].Timers = k.State, k.Timers
		if last < len(orders) {
			r.Keys[0].End = max(orders[last].time, orders[last].place)
		}
		r.Past = past
		if past > 0 && first > 0 {
			r.Keys[0].Touched = new(max(orders[first-1].time, orders[first-1].place))
		}
		response, err := t.fold(ctx, r)
		if err != nil {
			return "", err
		}
		if len(response.Warnings) > 0 {
			told = append(told, "a warning")
		}
		times := response.Times.GetInts()
		if requests++; requests > 100 {
			return "", errors.New("the stateful UDF has not finished the test's events and timers after 100 requests: check that the UDF server processes an event or fires a timer in every request")
		}
		if len(response.Gives) != 2 || len(response.Gives[0].Texts) != len(times) || len(response.Gives[1].Floats) != len(times) {
			return "", errors.New("the stateful UDF's response has the wrong columns: want a text column and a float column, each with one value per row")
		}
		for i, at := range times {
			told = append(told, fmt.Sprint(at, " ", response.Gives[0].Texts[i], " ", response.Gives[1].Floats[i]))
		}
		k = response.Keys[0]
		for _, x := range k.Refusals {
			if refused = append(refused, fmt.Sprint(x.Timer, "@", x.At)); x.Timer == "" {
				refused[len(refused)-1] = fmt.Sprint(first + int(x.Event))
			}
		}
	}
	for _, x := range k.Timers {
		told = append(told, fmt.Sprint("set ", x.Name, " ", x.At))
	}
	if refused != nil {
		told = append(told, "refused "+strings.Join(refused, " "))
	}
	if len(k.State) == 0 {
		told = append(told, "no state")
	}
	return strings.Join(told, "; "), nil
}

// exactFolds calls check for each known behaviour of the script.
func (t *trial) exactFolds(check func(function, name string, run func(context.Context) (string, error))) {
	i := slices.IndexFunc(t.described.Folds, func(f *processorv1.Function) bool { return f.Name == "script" })
	if i < 0 {
		check("script", "it is there", func(context.Context) (string, error) {
			return "", errors.New("the UDF server lacks the stateful test UDF `script`, which the conformance checks call: add it to the server")
		})
		return
	}
	f := t.described.Folds[i]
	for i, s := range slices.Concat(scripts, overdueScripts) {
		var overdue int64
		if i >= len(scripts) {
			overdue = past
		}
		check(f.Name, s.name, func(ctx context.Context) (string, error) {
			for _, most := range []int{len(s.orders), 1} {
				if got, err := t.play(ctx, f, s.orders, most, overdue); err != nil || got != s.want {
					return "", errors.Join(err, fmt.Errorf("with %d events per request, the stateful test UDF returned %.300s; want %s", most, got, s.want))
				}
			}
			return "", nil
		})
	}
	check(f.Name, "keys are kept apart, and it stops after a second or 4 MiB", func(ctx context.Context) (string, error) {
		slow, err := t.fold(ctx, scriptRequest(f, []order{{1, 0, "add", 1}}, []order{{1, 0, "add", 2}, {2, 0, "sleep", 1100}, {3, 0, "add", 1}}, []order{{1, 0, "add", 1}}))
		if err != nil {
			return "", err
		}
		if sums := slow.Gives[1].GetFloats(); !slices.Equal(sums, []float64{1, 2}[:min(len(sums), 2)]) || len(slow.Keys) > 2 {
			return "", fmt.Errorf("the UDF server must start no further event once a request has run for one second, and must keep the state of each key separate. In a test with one slow event, it returned the sums %v for %d keys; want at most the sums [1 2] for 2 keys", sums, len(slow.Keys))
		}
		large, err := t.fold(ctx, scriptRequest(f, slices.Repeat([][]order{{{1, 0, "grow", 60_000}}}, 100)...))
		if size := proto.Size(large); err == nil && size > 5<<20 {
			err = fmt.Errorf("the stateful UDF's response has %d bytes; want at most 5 MiB", size)
		}
		return "", err
	})
}
