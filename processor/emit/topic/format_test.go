package topic

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/processor/catalog"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
)

// Nothing is written until the registry has taken the schema, and rows are read back whatever format the sink had then.
func TestRowsWaitForTheirSchemaToBeRegisteredAndAreReadBack(t *testing.T) {
	k, _ := newKafka(t)
	s := spec(t)
	s.Sinks = []job.Sink{job.KafkaSink{Topic: "out", Format: job.Avro}}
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
	k.Registry, err = catalog.New(catalog.Config{URL: server.URL})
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
	var o emit.Outlet
	var want []string
	for i, format := range []job.Format{job.Avro, job.JSON, job.Protobuf, job.Avro} {
		if i == 3 {
			status.Store(http.StatusServiceUnavailable) // the id is known already
		}
		s.Sinks = []job.Sink{job.KafkaSink{Topic: "out", Format: format}}
		o = open(t, k, s)
		rows := slices.Concat(row(i), row(i))
		rows[0].Complete, rows[1].Complete, rows[1].Hidden, rows[1].Revision = false, false, true, 3
		if err := errors.Join(o.Write(t.Context(), rows), o.Commit(t.Context(), "cursor")); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprintf(`0 1000 {"k":%d} 2 false`, i), fmt.Sprintf(`0 1000 {"k":%d} 3 true`, i))
	}
	var got []string
	err = o.(emit.Reader).Sent(t.Context(), func(r emit.Sent) {
		got = append(got, fmt.Sprintf("%d %d %s %d %t", r.Start, r.End, r.Key, r.Revision, r.Final))
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("read back %q, %v; want %q", got, err, want)
	}
}
