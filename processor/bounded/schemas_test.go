package bounded

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// TestAnAvroFileNeedsNoRegistry: it has its own schema. The elements of its arrays count alike however often the run flushes, and a field that only
// the first element has draws no warning. Records that name a schema end the run.
func TestAnAvroFileNeedsNoRegistry(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, window: {tumbling: 1s}, sources: [{topic: t, format: avro, explode: items, time: at, key: [$partition],
aggregates: {n: count(), a: sum(items.a), first: first(items.b), last: last(items.b)}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	var file strings.Builder
	w, err := ocf.NewWriter(&file, avro.MustParse(`{"type":"record","name":"R","fields":[{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
{"name":"items","type":{"type":"array","items":{"type":"map","values":"long"}}}]}`))
	for i := 0; i < 3 && err == nil; i++ {
		err = w.Encode(map[string]any{"at": 5, "items": []map[string]int{{"a": 10, "b": 2 * i}, {"b": 2*i + 1}}})
	}
	if err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	run := func(content string, flush int) (got string, err error) {
		name := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			return "", err
		}
		r, err := New(Config{Job: j, Inputs: []Input{{DefaultRegion, "t", name}}, RecordTime: log.NoTimestamp, FlushRecords: flush})
		if err == nil {
			_, err = r.Read(t.Context())
		}
		if err != nil {
			return "", err
		}
		err = r.Rows(func(row *rows.Row) error {
			got += string(rows.NewJSON(j.Last()).AppendRow(nil, row, false))
			return nil
		})
		return got + fmt.Sprint(r.Warnings()), err
	}
	for flush := range 3 {
		if got, err := run(file.String(), flush); err != nil || !strings.HasSuffix(got, `{"$partition":0},"n":6,"a":30,"first":0,"last":5}[]`) {
			t.Errorf("flushes after %d: %s, %v", flush, got, err)
		}
	}
	if _, err := run("\x00\x00\x00\x05\x00\x00\x00\x00\x07", 0); !errors.Is(err, processor.ErrNoCatalog) {
		t.Errorf("a record with an id: %v", err)
	}
}

func TestARunWarnsOfEachKindOfDoubtOnce(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, window: {global: true}, sources: [{topic: t, format: json, envelope: debezium, time: {field: $offset, unit: ms},
key: [k], aggregates: {n: 'sum(n - ($envelope.before.n ?? 0))'}}]}`))
	name := filepath.Join(t.TempDir(), "f")
	if err == nil {
		err = os.WriteFile(name, []byte(`{"op":"u","before":{"k":1,"n":1},"after":{"k":1,"n":2}}`+strings.Repeat("\n"+`{"op":"u","before":{"k":2,"n":2},"after":{"k":1,"n":3}}`, 3)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Config{Job: j, Inputs: []Input{{DefaultRegion, "t", name}}, RecordTime: log.NoTimestamp})
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := r.Warnings(); len(got) != 1 || !strings.HasPrefix(got[0], name+" line 2 and 2 more: an update moves a row") || len(r.LeftOut()) > 0 {
		t.Errorf("got %q", got)
	}
}
