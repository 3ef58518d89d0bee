package emittest

import (
	"fmt"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// Spec returns an outlet's description for a test of one kind of sink. members are the key and the aggregates of the job's source,
// and sink is its only sink, both in YAML's flow style.
func Spec(t testing.TB, members, sink string) emit.Spec {
	t.Helper()
	j, err := job.LoadJob("test.yaml", fmt.Appendf(nil,
		"{name: test, sources: [{topic: events, format: json, time: ts, %s}], window: {tumbling: 1m}, emit: {from: owner, sinks: [%s]}}", members, sink))
	if err != nil {
		t.Fatal(err)
	}
	return emit.Spec{Deployment: "test", Region: "a", Stage: j.Last(), Generation: crdt.GenerationID{15: 7}, Tag: "-0a1b", Epoch: epoch, Sinks: j.Emit.Sinks}
}

// Typed returns a complete row of the nth minute after 2024-01-01T23:50:00Z, with a key of one member.
func Typed(window int, revision uint64, key crdt.Value, values ...crdt.Value) rows.Row {
	at := start + int64(window)*minute
	return rows.Row{Start: at, End: at + minute, Key: key.AppendKey(nil), KeyValues: []crdt.Value{key}, Values: values, Revision: revision, Complete: true}
}

// Decimal returns the decimal that digits spell.
func Decimal(digits string) crdt.Value {
	v, ok := crdt.ParseDecimal(digits)
	if !ok {
		panic(digits + " is no decimal")
	}
	return v
}

// Send writes and commits rows through a new outlet, as after a failure.
func Send(t testing.TB, opener emit.Opener, spec emit.Spec, cursor string, rows ...rows.Row) error {
	o, err := opener.Open(t.Context(), spec)
	if err != nil {
		return err
	}
	defer o.Close()
	if err := o.Write(t.Context(), rows); err != nil {
		return err
	}
	return o.Commit(t.Context(), cursor)
}

// Rejected returns how many rows of a spec were counted as put aside.
func Rejected(t testing.TB, r *emit.Rejects, spec emit.Spec) int {
	t.Helper()
	var m dto.Metric
	if err := r.WithLabelValues(spec.Stage.Plan.Name, spec.Sinks[0].Kind()).Write(&m); err != nil {
		t.Fatal(err)
	}
	return int(m.GetCounter().GetValue())
}
