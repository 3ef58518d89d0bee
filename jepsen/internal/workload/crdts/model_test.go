package crdts

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func count(n int64) *watershedv1.TableValue {
	return &watershedv1.TableValue{Kind: &watershedv1.TableValue_Count{Count: &watershedv1.Value{Kind: &watershedv1.Value_Int{Int: n}}}}
}

func text(s string) *watershedv1.TableValue {
	return &watershedv1.TableValue{Kind: &watershedv1.TableValue_Bytes{Bytes: []byte(s)}}
}

func elements(all ...string) *watershedv1.TableValue {
	list := lists.Map(all, func(e string) []byte { return []byte(e) })
	return &watershedv1.TableValue{Kind: &watershedv1.TableValue_Elements{Elements: &watershedv1.Elements{Elements: list}}}
}

// add returns the write with a number, which is also its timestamp and its digit, that has observed others.
func add(n uint64, text string, observed ...uint64) op {
	id := func(n uint64) tables.ID { return tables.ID{Sequence: n} }
	return op{Write: tables.Write{ID: id(n), Stamp: n, Observed: lists.Map(observed, id)}, digit: int(n) - 1, text: text}
}

func remove(n uint64, text string, observed ...uint64) op {
	o := add(n, text, observed...)
	o.removes = true
	return o
}

func told(ack drill.Ack, o op) op {
	o.Ack = ack
	return o
}

func TestValuesMustBeWhatTheirWritesSay(t *testing.T) {
	sums := []op{add(1, ""), remove(2, ""), told(drill.Unknown, add(3, "")), told(drill.Refused, add(4, ""))} // +1, -4, +16, +64
	for name, c := range map[string]struct {
		typ   string
		ops   []op
		value *watershedv1.TableValue
		want  string
	}{
		"a sum":                     {updown, sums, count(-3), ""},
		"with an unknown one":       {updown, sums, count(13), ""},
		"one lost":                  {updown, sums, count(1), "durable"},
		"one doubled":               {updown, sums, count(29), "retries"},
		"one doubled, one lost":     {updown, sums, count(2), "retries durable"},
		"with a refused one":        {updown, sums, count(61), "crdts"},
		"with a stranger":           {updown, sums, count(253), "crdts"},
		"the last value":            {register, []op{add(2, "b"), add(1, "a")}, text("b"), ""},
		"an earlier value":          {register, []op{add(2, "b"), add(1, "a")}, text("a"), "crdts"},
		"no value":                  {register, []op{add(1, "a")}, nil, "crdts"},
		"deleted":                   {register, []op{add(1, "a"), remove(2, "b")}, nil, ""},
		"perhaps overwritten":       {register, []op{add(1, "a"), told(drill.Unknown, add(2, "b"))}, text("a"), ""},
		"a refused value":           {register, []op{told(drill.Refused, add(1, "a"))}, text("a"), "crdts"},
		"removed later":             {lwwSet, []op{add(1, "e"), remove(2, "e")}, nil, ""},
		"removed later, and in":     {lwwSet, []op{add(1, "e"), remove(2, "e")}, elements("e"), "crdts"},
		"added later, and out":      {lwwSet, []op{remove(1, "e"), add(2, "e")}, nil, "crdts"},
		"observed":                  {set, []op{add(1, "e"), add(2, "e", 1), remove(3, "e", 2)}, nil, ""},
		"observed, and in":          {set, []op{add(1, "e"), remove(2, "e", 1)}, elements("e"), "crdts"},
		"not observed":              {set, []op{add(1, "e"), add(2, "e"), remove(3, "e", 1)}, elements("e"), ""},
		"not observed, and out":     {set, []op{add(1, "e"), add(2, "e"), remove(3, "e", 1)}, nil, "crdts"},
		"perhaps removed, and out":  {set, []op{add(1, "e"), told(drill.Unknown, remove(2, "e", 1))}, nil, ""},
		"perhaps removed, and in":   {set, []op{add(1, "e"), told(drill.Unknown, remove(2, "e", 1))}, elements("e"), ""},
		"an element of nobody":      {set, []op{add(1, "e")}, elements("e", "x"), "crdts"},
		"a key that nobody touched": {set, nil, elements(), "crdts"},
	} {
		ops := lists.Map(c.ops, func(o op) op { o.typ, o.Key = c.typ, "k"; return o })
		flaws := judge(ops, map[string]*watershedv1.TableValue{c.typ + " k": c.value})
		if strings.Join(flaws.Promises(), " ") != c.want {
			t.Errorf("%s: %v, want %q", name, flaws, c.want)
		}
	}
}

func TestOnlyForgottenWritesMayBeLost(t *testing.T) {
	losses := tables.Losses{{Forgot: &journal.Amnesia{Region: "us-east", From: 10, To: 20}}}
	for format, want := range map[int]int{1: 2, 2: 3} {
		ops := []op{{Write: tables.Write{Region: "us-east", LastTry: 1, End: 2}}, {Write: tables.Write{Region: "us-east", LastTry: 11, End: 12}},
			{Write: tables.Write{Region: "eu-west", LastTry: 11, End: 12}}, {Write: tables.Write{Region: "us-east", LastTry: 21, End: 22}}}
		if forget(ops, losses, format); lists.Count(ops, op.sure) != want || ops[1].sure() {
			t.Errorf("format %d: %v", format, ops)
		}
	}
}

func TestARegionMustHoldItsOwnWritesAtOnce(t *testing.T) {
	ops := []op{{Write: tables.Write{Key: "k", Region: "us-east"}, typ: counter}}
	if own, other := judge(seenFrom("us-east", ops), nil), judge(seenFrom("eu-west", ops), nil); len(own) != 1 || len(other) != 0 {
		t.Errorf("in its region: %v; in another: %v", own, other)
	}
}
