package topic

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

func TestRowsWaitForTheirSchemaToBeRegistered(t *testing.T) {
	k, _ := newKafka(t)
	s := spec(t)
	s.Sinks = []sinks.Sink{sinks.KafkaSink{Topic: "out", Format: recordformat.Avro}}
	if _, err := k.Open(t.Context(), s); err == nil {
		t.Fatal("an outlet opens without a registry")
	}
	var status atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/subjects/out-value/versions" {
			t.Errorf("a request for %s", r.URL)
		}
		w.WriteHeader(int(status.Load()))
		fmt.Fprint(w, `{"id":7}`)
	}))
	defer server.Close()
	var err error
	k.Registry, err = schemaregistry.New(schemaregistry.Config{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer k.Registry.Close()
	for _, code := range []int32{http.StatusServiceUnavailable, http.StatusConflict} {
		status.Store(code)
		if _, err := k.Open(t.Context(), s); err == nil || errors.Is(err, emit.ErrShape) != (code == http.StatusConflict) {
			t.Fatalf("the registry answers %d: %v", code, err)
		}
	}
	status.Store(http.StatusOK)
	open(t, k, s)
	status.Store(http.StatusServiceUnavailable) // the id is known already
	succeeds(t, emittest.Send(t, k, s, "cursor", row(1)...))
}

func TestRowsAreReadBackWhateverFormatTheSinkHadThen(t *testing.T) {
	k, _ := newKafka(t)
	withRegistry(t, k)
	s := spec(t)
	var want []string
	for i, format := range []recordformat.Format{recordformat.Avro, recordformat.JSON, recordformat.Protobuf, recordformat.Avro} {
		s.Sinks = []sinks.Sink{sinks.KafkaSink{Topic: "out", Format: format}}
		o := open(t, k, s)
		rows := slices.Concat(row(i), row(i))
		rows[0].Complete, rows[1].Complete, rows[1].Hidden, rows[1].Revision = false, false, true, 3
		if err := errors.Join(o.Write(t.Context(), rows), o.Commit(t.Context(), "cursor")); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprintf("0 1000 %d 2 false", i), fmt.Sprintf("0 1000 %d 3 true", i))
	}
	var got []string
	for _, h := range held(t, k, s) {
		got = append(got, fmt.Sprintf("%d %d %d %d %t", h.Start, h.End, h.KeyValues[0].Int(), h.Revision, h.Complete || h.Hidden))
	}
	if !slices.Equal(got, want) {
		t.Errorf("read back %q, want %q", got, want)
	}
}

func TestARowThatItsSchemaCanNotHoldIsPutAside(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"id":7}`) }))
	defer server.Close()
	for format, want := range map[string]int{"avro": 1, "protobuf": 2} {
		k, _ := newKafka(t)
		var err error
		k.Registry, err = schemaregistry.New(schemaregistry.Config{URL: server.URL})
		succeeds(t, err)
		defer k.Registry.Close()
		j, err := job.LoadJob("times.yaml", []byte(`{name: test, sources: [{topic: in, format: json, time: ts, key: {k: string(k)}, aggregates: {at: last(timestamp(at))}}],
  window: {tumbling: 1m}, emit: {from: owner, sinks: [{kafka: {topic: out, format: `+format+`}}]}}`))
		succeeds(t, err)
		s := emit.Spec{Deployment: "test", Stage: j.Last(), Epoch: 3, Sinks: j.Emit.Sinks}
		row := func(at string) rows.Row { return emittest.Typed(0, 1, crdt.Text(at), crdt.Text(at)) }
		succeeds(t, emittest.Send(t, k, s, "1", row("+5874897-12-31T00:00:00.000Z"), row("infinity"), row("2026-03-05T09:00:00.000Z")))
		if got := emittest.Rejected(t, k.Rejects, s); int(got) != want {
			t.Errorf("in %s, %d rows are rejected, want %d", format, got, want)
		}
	}
}
