package evaluator_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
)

const capturedTable = `{name: t, %s sources: [{stage: t}], select: {n: n},
	stages: {t: {select: {n: n}, sources: [{topic: t, table: true, format: json, envelope: debezium, time: $timestamp, key: [id]}]}}}`

const wholeTransactions = "consistent: true, transactions: ends,"

// capturedAt returns the table of a job with some options, as a format has it.
func capturedAt(t *testing.T, inForce uint32, options string) *enginetest.Versions {
	j, err := job.Load("job.yaml", fmt.Appendf(nil, capturedTable, options), migratetest.PinsAt(inForce))
	if err != nil {
		t.Fatal(err)
	}
	return &enginetest.Versions{T: t, Job: j}
}

// captured is a change of the row id, whose n is its id too unless it has another.
type captured struct {
	op          string
	id, n       int
	source      string // members besides the time
	transaction string
	clocks      [3]int64 // as in rows.Place; 0 for 1000
}

func (c captured) record() log.Record {
	for i := range c.clocks {
		if c.clocks[i] == 0 {
			c.clocks[i] = 1000
		}
	}
	image := map[string]string{"d": "before", "t": "ignored"}[c.op]
	if image == "" {
		image = "after"
	}
	return log.Record{Timestamp: c.clocks[2], Value: fmt.Appendf(nil, `{"op":%q,%q:{"id":%d,"n":%d},"source":{%s,"ts_ms":%d},"ts_ms":%d,"transaction":{%s}}`,
		c.op, image, c.id, max(c.n, c.id), c.source, c.clocks[0], c.clocks[1], c.transaction)}
}

func inWAL(table string, lsn int) string {
	return fmt.Sprintf(`"connector":"postgresql","db":"shop","schema":"public","table":%q,"lsn":%d`, table, lsn)
}

func inBinlog(file, pos, row int) string {
	return fmt.Sprintf(`"connector":"mysql","db":"shop","table":"t","file":"binlog.%06d","pos":%d,"row":%d`, file, pos, row)
}

func TestATruncateDeletesTheRowsThatAreOlderInTheDatabasesLog(t *testing.T) {
	const early, late = 500, 2000
	wal, binlog := captured{op: "t", source: inWAL("t", 50)}, captured{op: "t", source: inBinlog(2, 400, 0)}
	for name, c := range map[string]struct {
		truncate captured
		source   string
		clocks   [3]int64
		deleted  bool
	}{
		"before it":                        {wal, inWAL("t", 40), [3]int64{}, true},
		"after it":                         {wal, inWAL("t", 60), [3]int64{}, false},
		"of another table in the topic":    {wal, inWAL("t_2027", 40), [3]int64{}, false},
		"of another database in the topic": {wal, strings.Replace(inWAL("t", 40), "shop", "outlet", 1), [3]int64{}, false},
		"repeated after it":                {wal, inWAL("t", 40), [3]int64{early, late, late}, true},
		"after a clock has stepped back":   {wal, inWAL("t", 60), [3]int64{early, early, late}, false},
		"of the database's predecessor":    {wal, inWAL("t", 9000), [3]int64{early, early, early}, true},
		"of its successor":                 {wal, inWAL("t", 7), [3]int64{late, late, late}, false},
		"in an earlier file":               {binlog, inBinlog(1, 9000, 3), [3]int64{}, true},
		"in a later file":                  {binlog, inBinlog(10, 4, 0), [3]int64{}, false},
		"that it has waited for":           {binlog, inBinlog(2, 300, 0), [3]int64{late, 0, 0}, true},
		"of an incremental snapshot":       {wal, inWAL("t", 0), [3]int64{early, late, late}, true},
		"of a later one":                   {wal, inWAL("t", 0), [3]int64{late, late, late}, false},
		"that names no table":              {wal, `"lsn":40`, [3]int64{}, true},
	} {
		t.Run(name, func(t *testing.T) {
			row, truncate := captured{op: "c", id: 1, source: c.source, clocks: c.clocks}.record(), c.truncate.record()
			want := map[bool]string{true: "1=-", false: "1=1"}[c.deleted]
			capturedAt(t, format.Newest, "").Read("a", row, truncate).Want(want)
			capturedAt(t, format.Newest, "").Read("a", truncate, row).Want(want)
			capturedAt(t, format.Newest, "").Read("a", row).Read("b", truncate).Want(want)
			capturedAt(t, format.Newest, "").Read("a", truncate).Read("b", row).Want(want)
		})
	}
}

func TestARowComesAgainAfterATruncateAndKeepsItsUnchangedValues(t *testing.T) {
	change := func(op string, id, lsn int) log.Record {
		return captured{op: op, id: id, n: lsn, source: inWAL("t", lsn)}.record()
	}
	unchanged := change("u", 1, 60)
	unchanged.Value = []byte(strings.Replace(string(unchanged.Value), `"n":60`, `"n":"__debezium_unavailable_value"`, 1))
	capturedAt(t, format.Newest, "").Read("a", change("c", 1, 10), change("c", 2, 20), change("t", 0, 30), change("c", 3, 35), change("t", 0, 40),
		change("c", 1, 50), unchanged, change("c", 4, 70), change("d", 4, 80)).Want("1=50 2=- 3=- 4=-")
}

func TestATruncateThatCannotBeOrderedIsInvalid(t *testing.T) {
	row := captured{op: "c", id: 1, source: inWAL("t", 10)}.record()
	capturedAt(t, format.Newest, "").Read("a", row, captured{op: "t", source: `"connector":"oracle","scn":"20"`}.record()).
		Want("1=1", "invalid the source table was truncated, and the change has neither")
}

func TestATruncateDeletesRowsThatWereStoredBeforeAnUpgrade(t *testing.T) {
	change := func(op, table string, id int, at int64) log.Record {
		return captured{op: op, id: id, source: inWAL(table, int(at)), clocks: [3]int64{at, at, at}}.record()
	}
	upgraded := func() *enginetest.Versions {
		v := storedAndLoadedIn(t, format.Previous).Read("a", change("c", "t", 1, 10), change("c", "t", 2, 10), change("c", "t", 3, 40))
		v.Job, v.Rules = storedAndLoadedIn(t, format.Newest).Job, format.Newest
		return v
	}
	upgraded().Read("a", change("c", "t", 4, 20), change("t", "t", 0, 30), change("u", "t", 2, 50)).Want("1=- 2=2 3=3 4=-")
	upgraded().Read("a", change("t", "t", 0, 40)).Want("1=- 2=- 3=-")
	upgraded().Read("b", change("t", "t", 0, 40)).Want("1=- 2=- 3=3") // its transaction has loaded the table again

	const stops = "invalid the source table was truncated, and the job is from a release"
	upgraded().Read("a", change("t", "t_2027", 0, 30)).Want("1=1 2=2 3=3", stops)
	storedAndLoadedIn(t, format.Previous).Read("a", change("c", "t", 1, 10), change("t", "t", 0, 30)).Want("1=1", stops)
}

func storedAndLoadedIn(t *testing.T, inForce uint32) *enginetest.Versions {
	v := capturedAt(t, format.Newest, "")
	pins := migratetest.PinsAt(format.Previous)
	if inForce == format.Previous {
		pins = append(pins, job.Pinned{Name: migrate.BeforeRaise, Version: 1})
	}
	j, err := job.Load("job.yaml", v.Job.File, pins)
	v.Check(err)
	v.Job = j
	return v
}

// inTransaction returns a change of PostgreSQL, in the transaction after a commit.
func inTransaction(op string, id, commit, lsn, order int) log.Record {
	return captured{op: op, id: id, n: lsn, source: inWAL("t", lsn) + fmt.Sprintf(`,"sequence":"[\"%d\",\"%d\"]"`, commit, lsn),
		transaction: fmt.Sprintf(`"id":"7:%d","total_order":%d`, lsn, order)}.record()
}

// inMySQL returns a change of a transaction, in an event of the binary log.
func inMySQL(op string, id, transaction, pos, row, order int) log.Record {
	return captured{op: op, id: id, n: pos, source: inBinlog(1, pos, row), transaction: fmt.Sprintf(`"id":"a-b:%d","total_order":%d`, transaction, order)}.record()
}

func TestWithTransactionsEachChangeIsAppliedOnce(t *testing.T) {
	tombstone := log.Record{Key: []byte(`{"id":1}`), Timestamp: 1000}
	again := []log.Record{inTransaction("d", 1, 5, 10, 1), tombstone, inTransaction("c", 1, 5, 20, 2), inTransaction("u", 2, 5, 30, 3)}
	for name, c := range map[string]struct {
		records []log.Record
		want    string
		repeats int
	}{
		"a repeated tombstone":         {append(again[:4:4], again...), "1=20 2=30", 5},
		"counted from 1 again":         {[]log.Record{inTransaction("u", 1, 5, 10, 1), inTransaction("u", 2, 5, 20, 2), inTransaction("u", 3, 5, 30, 1)}, "1=10 2=20 3=30", 0},
		"the same within a COPY":       {[]log.Record{inTransaction("c", 1, 5, 10, 1), inTransaction("c", 2, 5, 10, 1)}, "1=10 2=10", 0},
		"transactions that overlap":    {[]log.Record{inTransaction("u", 1, 5, 90, 4), inTransaction("u", 1, 95, 10, 1), inTransaction("u", 1, 5, 90, 4)}, "1=10", 1},
		"after the connector's first":  {[]log.Record{inTransaction("u", 1, 0, 10, 1), inTransaction("u", 1, 1<<35+1, 20, 1), inTransaction("u", 1, 0, 10, 1)}, "1=20", 1},
		"MySQL, in one millisecond":    {[]log.Record{inMySQL("u", 1, 1, 10, 0, 1), inMySQL("u", 2, 2, 20, 0, 1), inMySQL("u", 1, 3, 30, 0, 1)}, "1=30 2=20", 0},
		"MySQL, repeated":              {[]log.Record{inMySQL("u", 1, 1, 10, 0, 9), inMySQL("u", 1, 2, 20, 0, 1), inMySQL("u", 1, 1, 10, 0, 9)}, "1=20", 1},
		"MySQL, counted from 1 again":  {[]log.Record{inMySQL("u", 1, 1, 10, 0, 1), inMySQL("u", 2, 1, 10, 1, 1)}, "1=10 2=10", 0},
		"MySQL, in a compressed event": {[]log.Record{inMySQL("u", 1, 1, 10, 5, 1), inMySQL("u", 2, 1, 10, 0, 2)}, "1=10 2=10", 0},
	} {
		t.Run(name, func(t *testing.T) {
			capturedAt(t, format.Newest, wholeTransactions).Read("a", c.records...).Want(c.want, strings.Fields(strings.Repeat(crdt.Filtered.String()+" ", c.repeats))...)
		})
	}
}

func TestWithTransactionsAChangeOfAnotherConnectorIsInvalid(t *testing.T) {
	const order = `"id":"1","total_order":1`
	capturedAt(t, format.Newest, wholeTransactions).Read("a",
		captured{op: "r", id: 1, source: `"connector":"sqlserver"`}.record(), captured{op: "c", id: 2, source: `"table":"t"`, transaction: order}.record(),
	).Want("", `invalid the change is from Debezium's connector "sqlserver"`, "invalid the change has neither")
	capturedAt(t, format.Previous, wholeTransactions).Read("a", inMySQL("c", 1, 1, 10, 0, 1)).Want("", "invalid the change is from MySQL")
}
