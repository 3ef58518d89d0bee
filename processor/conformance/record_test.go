package conformance

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

func TestMalformedAnswersAreRefusedWithTheReason(t *testing.T) {
	f := &processorv1.Function{Gives: []*processorv1.Field{{Name: "n", Type: processorv1.Type_TYPE_INT}}}
	request := &processorv1.MapRequest{Count: 3}
	good := &processorv1.MapResponse{Count: 3, Gives: []*processorv1.Column{{Ints: []int64{1, 0}, Nulls: []uint32{1}}}, Rows: []uint32{2, 0, 0},
		Refusals: []*processorv1.Refusal{{Record: 2, Reason: "no"}}}
	got, err := answers(f, request, good)
	if err != nil || got[0].rows != "(1)(null)" || got[1].String() != "nothing" || got[2].reason != "no" {
		t.Fatalf("%v, %v", got, err)
	}
	for what, spoil := range map[string]func(*processorv1.MapResponse){
		"covers 2 records":           func(r *processorv1.MapResponse) { r.Count = 2 },
		"has 0 columns":              func(r *processorv1.MapResponse) { r.Gives = nil },
		"has 2 values in column n":   func(r *processorv1.MapResponse) { r.Rows[1] = 1 },
		"row counts for 2 records":   func(r *processorv1.MapResponse) { r.Rows = r.Rows[:2] },
		"has 0 values in column n":   func(r *processorv1.MapResponse) { r.Gives[0] = &processorv1.Column{Floats: []float64{1, 2}} },
		"marks row 2":                func(r *processorv1.MapResponse) { r.Gives[0].Nulls[0] = 2 },
		"rejection of record 0":      func(r *processorv1.MapResponse) { r.Refusals[0].Record = 0 },
		"rejection of record 3":      func(r *processorv1.MapResponse) { r.Refusals[0].Record = 3 },
		"rejects record 2 without a": func(r *processorv1.MapResponse) { r.Refusals[0].Reason = "" },
	} {
		bad := proto.Clone(good).(*processorv1.MapResponse)
		spoil(bad)
		if _, err := answers(f, request, bad); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("%v; want %q", err, what)
		}
	}
}
