package read_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
)

// writeFew gives each topic the same records: two of one key, a duplicate, and one of another key. A table then deletes that key.
func (l *leader) writeFew() {
	for input, in := range l.job.Sources() {
		if in.Clock {
			continue
		}
		reader, err := l.worker.Reader(l.source(input))
		l.must(err)
		for offset, id := range []int{1, 2, 2, 3} {
			k := 7 + id/3
			value := fmt.Appendf(nil, `{"id":%d,"k":%d,"v":%d,"ts":%d}`, id, k, 10*id, epoch+1000*id)
			_, err = reader.Read(&log.Record{Offset: int64(offset), Timestamp: epoch, Key: value, Value: value})
			l.must(err)
		}
		if in.Table {
			_, err = reader.Read(&log.Record{Offset: 4, Timestamp: epoch + 4000, Key: []byte(`{"id":3,"k":8}`)})
			l.must(err)
		}
	}
	l.flush()
}

// storedRows returns the columns of a stored input, and its sorted rows. A read of each key must find the same rows as a scan.
func (l *leader) storedRows(name string) string {
	snap, err := l.Snapshot()
	l.must(err)
	defer func() { l.must(snap.Close()) }()
	g, err := read.StageNamed(snap.State, l.id, name)
	if err != nil {
		return err.Error()
	}
	members := len(g.Spec.Key) - 1
	into := func(got *[]string) func(*rows.Row) error {
		return func(r *rows.Row) error {
			text := crdt.ListOf(slices.Concat(r.KeyValues[:members], r.Values)...).AppendJSON(nil)
			*got = append(*got, strings.NewReplacer(`"2008-01-10T21:20:0`, "", `.000Z"`, "s").Replace(string(text)))
			slices.Sort(*got)
			return nil
		}
	}
	var all, byKey []string
	l.must(snap.Rows(g, rows.Everything(), into(&all)))
	for k := range int64(10) {
		l.must(snap.RowsOf(g, crdt.Int(k).AppendKey(nil), rows.Everything(), into(&byKey)))
	}
	if members == 1 && g.Spec.Key[0] == "k" && !slices.Equal(all, byKey) {
		l.t.Errorf("%s has %s, and by key %s", name, all, byKey)
	}
	return strings.Join(slices.Concat(g.Spec.Key[:members], answer.Columns(g.Spec).GetValues(), all), " ")
}

func TestStoredInputsHaveTheirRecords(t *testing.T) {
	const (
		columns  = "k ts v record_region record_partition record_offset "
		events   = columns + `[7,1s,10,"a",0,0] [7,2s,20,"a",0,1] [7,2s,20,"a",0,2] [8,3s,30,"a",0,3]`
		unique   = columns + `[7,1s,10,"a",0,0] [7,2s,20,"a",0,1] [8,3s,30,"a",0,3]`
		table    = "k v [7,20]"
		versions = "k v valid_from deleted [7,10,1s,false] [7,20,2s,false] [8,30,3s,false] [8,null,4s,true]"
		pairs    = "SELECT a.v, b.v AS w FROM "
		sums     = "SELECT k, count(*), sum(v), max(v) FROM "
	)
	for _, c := range []struct{ query, input, want string }{
		{sums + "payments GROUP BY k", "payments", unique},
		{sums + "TUMBLE(payments, ts, INTERVAL '2' SECOND) GROUP BY window_start, k", "payments", unique},
		{sums + "HOP(payments, ts, INTERVAL '1' SECOND, INTERVAL '5' SECOND) GROUP BY window_start, k", "payments", unique},
		{sums + "SESSION(payments, ts, INTERVAL '5' SECOND) GROUP BY window_start, k", "payments", unique},
		{sums + "clicks GROUP BY k", "clicks", "or give the source the option unique"},
		{"SELECT sum(v) FROM payments WHERE k = 8", "payments", `record_offset [3s,30,"a",0,3]`},
		{"SELECT k, sum(v) OVER (PARTITION BY k ORDER BY ts) AS x FROM clicks", "clicks", events},
		{"SELECT k, v FROM users", "users", table},
		{pairs + "clicks a JOIN payments b ON a.k = b.k", "clicks", events},
		{pairs + "clicks a JOIN payments b ON a.k = b.k", "payments", unique},
		{pairs + "clicks a JOIN visits b ON a.id = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '5' SECOND", "visits", events},
		{pairs + "(SELECT id, sum(v) AS v FROM clicks GROUP BY id) a JOIN users b ON a.id = b.k", "users", table},
		{pairs + "clicks a JOIN rates FOR SYSTEM_TIME AS OF a.ts b ON a.k = b.k", "clicks", events},
		{pairs + "clicks a JOIN rates FOR SYSTEM_TIME AS OF a.ts b ON a.k = b.k", "rates", versions},
		{pairs + "clicks a JOIN users b ON a.k = b.k", "user", "its stored inputs are: clicks, users"},
	} {
		file, err := sqljob.Open("job.sql", []byte(declarationsFor(c.query)+"CREATE MATERIALIZED VIEW result AS "+c.query), nil)
		if err != nil {
			t.Fatal(err)
		}
		j, err := file.Plan()
		if err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			l := newLeader(t, j)
			l.writeFew()
			if got := l.storedRows(c.input); !strings.HasSuffix(got, c.want) {
				t.Errorf("%s\n%s has %s\nwant %s", c.query, c.input, got, c.want)
			}
			l.pass(0)
		})
	}
}

func TestTheStoredInputsOfEveryFormCanBeRead(t *testing.T) {
	for _, f := range forms {
		j := compile(t, f, output{script: view}, history{window: 10})
		inputs := j.StoredInputs()
		if inputs == nil {
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			l := newLeader(t, j)
			l.writeFew()
			for _, in := range inputs {
				if got := l.storedRows(in.Name); !strings.HasSuffix(got, "]") {
					t.Errorf("%s: %s has no rows: %s", f.name, in.Name, got)
				}
			}
			l.pass(0)
		})
	}
}
