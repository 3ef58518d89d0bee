package read

import (
	"bytes"
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
)

// sortedRow is an encoded row on its way to a client, with what it is sorted by.
type sortedRow struct {
	end, start int64
	key, row   []byte
	rank       crdt.Value // only if the scan asks for a top
}

func (e sortedRow) compare(o sortedRow) int {
	return cmp.Or(cmp.Compare(e.end, o.end), cmp.Compare(e.start, o.start), bytes.Compare(e.key, o.key))
}

func (e sortedRow) message() (*watershedv1.Row, error) {
	m := new(watershedv1.Row)
	return m, proto.Unmarshal(e.row, m)
}

// blockBytes is the size up to which an encoder's blocks grow.
const blockBytes = 8 << 10

// encoder makes the sortedRows of one shard. Consecutive rows share a block of memory.
type encoder struct {
	query   *query
	shard   keyspace.ShardID
	scratch []byte
	block   []byte
}

func (c *encoder) encode(r *rows.Row, generation string) (e sortedRow, err error) {
	c.scratch, err = answer.AppendRow(c.scratch[:0], r, uint32(c.shard), generation)
	if err != nil {
		return e, err
	}
	e = sortedRow{start: r.Start, end: r.End, key: c.keep(r.Key), row: c.keep(c.scratch)}
	if r.Global() {
		e.start = crdt.MinTime
		e.end = crdt.MaxTime
	}
	if c.query.scan.GetTop() > 0 {
		e.rank = r.Values[c.query.by]
	}
	return e, nil
}

// keep returns a copy of b.
func (c *encoder) keep(b []byte) []byte {
	if len(c.block)+len(b) > cap(c.block) {
		c.block = make([]byte, 0, len(b)+min(2*cap(c.block), blockBytes))
	}
	c.block = append(c.block, b...)
	return c.block[len(c.block)-len(b):]
}

// received returns a row that another node has read.
func (q *query) received(key, row []byte) (e sortedRow, err error) {
	e = sortedRow{key: key, row: row}
	e.start, e.end, err = answer.WindowOf(row)
	if err != nil || q.scan.GetTop() == 0 {
		return e, err
	}
	m, err := e.message()
	if err != nil {
		return e, err
	}
	e.rank, err = apivalue.Read(m.GetValues()[q.by])
	return e, err
}
