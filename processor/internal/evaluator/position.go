package evaluator

import (
	"strings"

	"github.com/zeebo/xxh3"
)

// Position tells a record of Debezium from those that a restarted connector writes again, which follow none of the records before them.
// The zero Position is that of a record which has none, as in a snapshot. A crdt.Point has room for Peak and Own.
type Position struct {
	// Peak has 36 bits that stand for the record's transaction, and then the number of a change in that.
	Peak uint64
	// Own is the LSN, the place in MySQL's binary log, or the number in a GTID.
	Own uint64
	// Harmless says that applying the record twice changes nothing, as long as no later LSN has come. So it is for an insert into a table.
	Harmless bool
	between  transactionOrder
}

const orderBits, lastOrder = 28, 1<<28 - 1

// transactionOrder says how the records of two transactions are ordered.
type transactionOrder uint8

const (
	// byCommit goes by the LSN of the commit before, since a change's own LSN goes back where transactions overlap. Its low bits wrap around
	// after 64 GiB of the database's log, and only records of about the same time are compared.
	byCommit  transactionOrder = iota
	byOwn                      // MySQL writes one transaction after the other
	byArrival                  // the GTIDs of two servers have no order
)

// Follows reports whether the record is later in the database's log than the one with a Peak and an Own, which may be unknown.
func (p Position) Follows(peak, own uint64) bool {
	transaction, last := p.Peak&^lastOrder, peak&^lastOrder
	switch {
	case transaction == last:
		// Up to 3.6.0, a connector that is restarted within a transaction counts from 1 again. The rows of a COPY also share their LSN.
		return p.Peak > peak || (own != 0 && (p.Own > own || (p.Own == own && p.Harmless)))
	case p.between == byOwn:
		return p.Own > own
	case p.between == byArrival:
		return true
	case transaction == 0 || last == 0: // the connector's first transaction names no commit before it
		return last == 0
	}
	return int64(transaction-last) > 0
}

// position returns that of a change with an op.
func (o origin) position(op string) Position {
	order := min(whole(o[originOrder]), lastOrder)
	switch {
	case o.isBinlog() && (order > 0 || op == "t"): // a truncate belongs to no transaction there
		return Position{Peak: xxh3.HashString(o[originTransaction].Text())<<orderBits | order, Own: o.own(), between: byOwn}
	case order == 0:
		return Position{}
	}
	commit := o.own()
	if first, _, ok := strings.Cut(o[originSequence].Text(), ","); ok { // it is ["LSN of the last commit","LSN"]
		commit = number(strings.Trim(first, `[" `))
	}
	return Position{Peak: commit<<orderBits | order, Own: o.own(), Harmless: op == "c"}
}

// positionOfEnd takes the id of a transaction's end. That is NUMBER:LSN for PostgreSQL, and for MySQL SERVER:NUMBER or file=FILE,pos=OFFSET.
func positionOfEnd(id string) Position {
	if file, offset, ok := strings.Cut(id, ",pos="); ok {
		return Position{Peak: 1 << orderBits, Own: binlogPosition(file, number(offset), 0), between: byOwn}
	}
	name, last, _ := strings.CutLast(id, ":")
	if strings.Contains(name, "-") {
		return Position{Peak: xxh3.HashString(name) << orderBits, Own: number(last), between: byArrival}
	}
	return Position{Peak: number(last) << orderBits}
}
