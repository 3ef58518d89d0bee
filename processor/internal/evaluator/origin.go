package evaluator

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// The members of Debezium's envelope that tell where a change comes from.
const (
	originConnector = iota
	originServer
	originDatabase
	originSchema
	originTable
	originLSN
	originFile
	originPos
	originRow
	originMade
	originRead
	originSequence // from here on only where repeats are filtered
	originTransaction
	originOrder
)

var originMembers = [...]string{
	originConnector: "source.connector", originServer: "source.name", originDatabase: "source.db", originSchema: "source.schema",
	originTable: "source.table", originLSN: "source.lsn", originFile: "source.file", originPos: "source.pos", originRow: "source.row",
	originMade: "source.ts_ms", originRead: "ts_ms", originSequence: "source.sequence", originTransaction: "transaction.id",
	originOrder: "transaction.total_order",
}

// origin has the values of originMembers in one change.
type origin []crdt.Value

// withOrigin returns an input whose fields are followed by originMembers, if the evaluator needs those. It makes room for them in the row.
func (k *Evaluator) withOrigin(in *plan.Input) *plan.Input {
	members := originMembers[:]
	switch {
	case !plan.HasImages(in.Envelope):
		return in
	case in.Capture != nil:
		members = []string{"source.position"}
	case in.FiltersRepeats:
	case in.Truncates():
		members = members[:originSequence]
	default:
		return in
	}
	read := *in
	k.origin, read.Fields = len(in.Fields), slices.Clone(in.Fields)
	for _, name := range members {
		read.Fields = append(read.Fields, plan.Field{Name: plan.EnvelopePrefix + name})
	}
	k.row = decode.NewRow(len(read.Fields))
	return &read
}

// locate finds where a record that was judged is in its database's log. It makes one invalid whose repeats could not be recognised.
func (k *Evaluator) locate(r *log.Record, l *Result) {
	l.Position = Position{}
	if l.Decision.Outcome != crdt.Counted {
		return
	}
	if k.input.Envelope == plan.NoEnvelope {
		id := slices.IndexFunc(k.input.Fields, func(f plan.Field) bool { return f.Name == "id" })
		l.Position = positionOfEnd(k.row.Values[id].Text())
		return
	}
	if k.input.Capture != nil {
		at, _ := captured.CutPosition(k.row.Values[k.origin].Text())
		l.Version.Place, l.Version.BeginsRank = rows.PlaceOfRank(at.Rank), at.Count == 1
		return
	}
	o := origin(k.row.Values[k.origin:])
	if k.input.Truncates() {
		l.Version.Place = o.place(r)
	}
	if !k.input.FiltersRepeats {
		return
	}
	if why := k.refuseConnector(o); why != "" {
		l.Decision.Outcome, l.Decision.Reason = crdt.Invalid, why
		return
	}
	l.Position = o.position(k.view.Op)
	l.Position.Harmless = l.Position.Harmless && k.input.Table
}

const (
	replayRemedy    = "Finish the upgrade, and run `watershed job replay`, which reads the table again"
	unknownPosition = "neither PostgreSQL's source.lsn nor MySQL's source.file and source.pos"
)

// refuseConnector returns why the transactions of a change's connector can't be kept whole, or "".
func (k *Evaluator) refuseConnector(o origin) string {
	const remedy = ": remove the option transactions from the job"
	switch name := o[originConnector].Text(); {
	case name != "" && name != "postgresql" && name != "mysql":
		return fmt.Sprintf("the change is from Debezium's connector %.40q, and transactions are kept whole only for PostgreSQL and MySQL", name) + remedy
	case o.isBinlog() && !k.input.KeepsPositions:
		return "the change is from MySQL, and the job is from a release that keeps only PostgreSQL's transactions whole. " + replayRemedy
	case !o[originOrder].IsNull() && o.own() == 0 && o[originSequence].Text() == "":
		return "the change has " + unknownPosition + ", so its repeat could not be recognised" + remedy
	}
	return ""
}

// judgeTruncate is judgeVersion for a truncate. It is dated as a delete is.
func (k *Evaluator) judgeTruncate(r *log.Record, l *Result) outcome.Decision {
	invalid := outcome.Decision{Outcome: crdt.Invalid, Time: crdt.MinTime}
	if !k.input.Truncates() || (k.table.unplaced && !k.ordersUnplaced()) {
		invalid.Reason = "the source table was truncated, and the job is from a release that did not store which rows are older. " + replayRemedy
		return invalid
	}
	if k.input.Capture != nil && k.row.Values[k.origin].IsNull() {
		invalid.Reason = "the table was truncated, and the record has no source.position, which tells the older rows"
		return invalid
	}
	if k.input.Capture == nil && origin(k.row.Values[k.origin:]).own() == 0 {
		invalid.Reason = "the source table was truncated, and the change has " + unknownPosition + ", which tell the older rows. " +
			"Send a delete for each row before you skip it, or give the job a new topic with a new snapshot"
		return invalid
	}
	v := k.versionTime(r, true)
	if k.input.ByCommit {
		v.Time = k.commitTime(r, v.Time)
	}
	l.Moves = v.Time != crdt.MinTime
	k.dateVersion(r, &l.Version, v.Time, true, false)
	l.Version.Sweeps, l.Version.Deletes = true, true
	return v
}

func (o origin) place(r *log.Record) rows.Place {
	p := rows.Place{Position: o.own(), Clocks: [...]int64{int64(whole(o[originMade])), int64(whole(o[originRead])), max(r.Timestamp, 0)}}
	if o[originTable].Text() != "" {
		for _, name := range o[originServer : originTable+1] {
			p.Table = xxh3.HashStringSeed(name.Text(), p.Table)
		}
	}
	return p
}

// ordersUnplaced reports whether the truncate in the evaluator's row can tell which of the versions without a place it deletes.
func (k *Evaluator) ordersUnplaced() bool {
	return k.table.ofChange && origin(k.row.Values[k.origin:]).ownsTopic(k.input.Topic)
}

// ownsTopic reports whether a topic is named after the change's table, and so has no other table's rows.
func (o origin) ownsTopic(topic string) bool {
	table, schema := o[originTable].Text(), cmp.Or(o[originSchema].Text(), o[originDatabase].Text())
	return table == "" || topic == table || strings.HasSuffix("."+topic, "."+schema+"."+table)
}

func (o origin) isBinlog() bool { return o[originFile].Text() != "" }

// own returns the change's own position in the log, or 0.
func (o origin) own() uint64 {
	if !o.isBinlog() {
		return whole(o[originLSN])
	}
	return binlogPosition(o[originFile].Text(), whole(o[originPos]), whole(o[originRow]))
}

// A position in MySQL's binary log has the number of the file, the offset of an event in that, and the number of a row in the event.
const offsetBits, rowBits = 32, 12

// binlogPosition takes a file's name such as binlog.000003.
func binlogPosition(file string, offset, row uint64) uint64 {
	return (number(file[strings.LastIndexByte(file, '.')+1:])<<offsetBits+offset)<<rowBits | min(row, 1<<rowBits-1)
}

// whole returns a value as a natural number, or 0.
func whole(v crdt.Value) uint64 {
	if v.Kind() == crdt.KindInt {
		return uint64(max(v.Int(), 0))
	}
	return number(v.Text())
}

// number parses a decimal integer. It returns 0 if the text is not one, such as "null".
func number(text string) uint64 {
	if text == "" || text[0] < '0' || text[0] > '9' { // an error would be allocated
		return 0
	}
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}
