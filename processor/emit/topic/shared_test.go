package topic

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// withRegistry gives an opener a schema registry. It takes every schema but one with a field named unwelcome.
func withRegistry(t *testing.T, k *Opener) {
	var mu sync.Mutex
	var schemas []map[string]any
	read := func(r *http.Request) (s map[string]any) {
		if err := json.NewDecoder(r.Body).Decode(&s); err != nil {
			t.Error(err)
		}
		return s
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /subjects/{subject}/versions", func(w http.ResponseWriter, r *http.Request) {
		schemas = append(schemas, read(r))
		fmt.Fprintf(w, `{"id":%d}`, len(schemas))
	})
	mux.HandleFunc("POST /compatibility/subjects/out-value/versions", func(w http.ResponseWriter, r *http.Request) {
		if len(schemas) == 0 {
			http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
			return
		}
		fmt.Fprintf(w, `{"is_compatible":%t,"messages":["a new field"]}`, !strings.Contains(fmt.Sprint(read(r)), "unwelcome"))
	})
	mux.HandleFunc("GET /schemas/ids/{id}", func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewEncoder(w).Encode(schemas[r.PathValue("id")[0]-'1']); err != nil {
			t.Error(err)
		}
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	var err error
	k.Registry, err = schemaregistry.New(schemaregistry.Config{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Registry.Close)
}

func counting(t *testing.T, format string, names ...string) emit.Spec {
	return emittest.Spec(t, "key: [k], aggregates: {"+strings.Join(names, ": count(), ")+": count()}", "{kafka: {topic: out, format: "+format+"}}")
}

func TestRowsOfAGenerationWithAnotherSchemaAreReadBack(t *testing.T) {
	for _, format := range []string{"json", "avro", "protobuf"} {
		k, _ := newKafka(t)
		withRegistry(t, k)
		first := counting(t, format, "n")
		second := emittest.Successor(first, counting(t, format, "n", "added").Stage)
		gone := emittest.Typed(0, emit.Correction, crdt.Text("old"))
		gone.Hidden = true
		err := errors.Join(k.Fit(t.Context(), second), // while the subject is missing
			emittest.Send(t, k, first, "1", emittest.Typed(0, 3, crdt.Text("old"), crdt.Int(3))), k.Fit(t.Context(), second),
			emittest.Send(t, k, second, "1", gone, emittest.Typed(0, emit.Correction+1, crdt.Text("new"), crdt.Int(1), crdt.Int(1))))
		if err != nil {
			t.Fatalf("%s: %v", format, err)
		}
		var got []string
		for _, h := range held(t, k, second) {
			got = append(got, fmt.Sprintf("%s %d %t", h.KeyValues[0].Text(), h.Revision, h.Complete || h.Hidden))
		}
		if want := []string{"old 3 true", "old 1000000000000 true", "new 1000000000001 true"}; !slices.Equal(got, want) {
			t.Errorf("%s: read back %q, want %q", format, got, want)
		}
	}
}

func TestASchemaThatWouldMisleadConsumersDoesNotFit(t *testing.T) {
	k, _ := newKafka(t)
	withRegistry(t, k)
	open(t, k, counting(t, "avro", "n", "m"))
	for _, c := range []struct{ format, names, want string }{
		{"json", "unwelcome", ""}, {"avro", "added n", ""}, {"avro", "n m unwelcome", `says "a new field"`},
		{"protobuf", "n", ""}, {"protobuf", "n m added", ""}, {"protobuf", "n added m", "added int would take the Protobuf field number of the existing column m int"},
	} {
		err := k.Fit(t.Context(), emittest.Successor(counting(t, c.format, "n", "m"), counting(t, c.format, strings.Fields(c.names)...).Stage))
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, emit.ErrShape) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s with %s: %v, want %q", c.format, c.names, err, c.want)
		}
	}
}
