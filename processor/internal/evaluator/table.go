package evaluator

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// table is an evaluator's extra state for an input with `table: true`. Each of its records is a version of one row: its values, or its delete.
type table struct {
	lookedUp bool // by a temporal join
	unplaced bool // it may have versions from before a crdt.Cutover, which don't say of which table they are
	// Where the envelope's own fields lie in the evaluator's row, behind those of the input.
	oldKey []twinField // of Debezium: the key's fields before an update
	ranked int         // of another job's rows: the first of rowMembers

	keys view.TableKeys

	ownTimes bool // see plan.HasOwnTimes
	ofChange bool // see datesChanges
	dated    int  // of Debezium, if the time is a column or that of the commit: the first of changeTimes; else 0

	inKey    []twinField // see withKeyMembers
	scope    string      // keeps the rows and sweeps of a regional job apart from other regions'; else empty
	life     int64       // with FollowsRebuilds: the incarnation of the topic, in the bits above an epoch; else 0
	identity []byte      // of another job's row
	failed   []int       // the kept values of the present version whose expressions have failed
}

// twinField is a field of the input, and the slot behind the input's fields where another value of it is read.
type twinField struct{ field, slot int }

// Version is what orders a record among the versions of its row: see rows.VersionCell.
type Version struct {
	Major, Minor int64
	Deletes      bool
	Since        int64 // the time from which it holds
	// Logged says that Since is when a delete was written, because its own time is missing or may be that of the row before it.
	Logged bool
	// Follows says that it holds from the greatest time of its source so far, as the tombstone after a delete does.
	Follows bool
	// Snapshot says that it is a row of a lookup's snapshot, whose time tells only when the connector has read it.
	Snapshot bool
	nulled   bool // see Decision.Nulled
	Marked   bool // it deletes only because of where; see plan.Patching.MarksFiltered
	// Patch is the header of its crdt.Patch. Filtered says that it deletes only because of where, and has values, which a later version may need.
	Patch    []byte
	Filtered bool
	Revision rows.Revision
	Place    rows.Place // if its input Truncates
	// BeginsRank says that it is the first record of a captured table with the rank of its Place.
	BeginsRank bool
	sweeping
}

// OldKeyRank is the rank of the delete that an update of the primary key makes beside its own version.
const OldKeyRank = -1

// openTable makes the evaluator read the versions of a table.
func (k *Evaluator) openTable(stage *plan.Stage, source crdt.Source, layout decode.Layout) (err error) {
	body := stage.Selection()
	t := &table{lookedUp: body.Join != nil && body.Join.Kind == plan.Lookup, ownTimes: plan.HasOwnTimes(k.input)}
	t.ofChange, t.unplaced = datesChanges(k.input), stage.Plan != nil && stage.Plan.Rules != 0 && k.input.Capture == nil
	read := *k.input
	read.Fields, read.Envelope = slices.Clone(read.Fields), plan.NoEnvelope
	switch k.input.Envelope {
	case plan.Debezium:
		read.Envelope = plan.DebeziumWithDeletes
		for _, i := range k.input.FieldsOfKey() {
			if f := read.Fields[i]; f.Own == 0 && !f.OfEnvelope() {
				f.Name = plan.EnvelopePrefix + string(plan.Before) + "." + f.Name
				t.oldKey, read.Fields = append(t.oldKey, twinField{i, len(read.Fields)}), append(read.Fields, f)
			}
		}
		if (t.ownTimes && !t.ofChange) || k.input.ByCommit {
			t.dated = len(read.Fields)
			read.Fields = append(read.Fields, changeTimes[:]...)
		}
	case plan.Upsert:
		for i := range read.Fields {
			read.Fields[i].OfKey = false // the value tells where the key does not, as in a file
		}
	case plan.JobRows:
		t.ranked, read.Fields = len(read.Fields), append(read.Fields, rowMembers[:]...)
		if k.input.FollowsSweeps {
			read.Fields = append(read.Fields, plan.Field{Name: "shard"})
		}
		if k.input.RegionalRows {
			t.scope = string(source.Region) + "/"
		}
		if k.input.FollowsRebuilds {
			t.life = int64(source.Incarnation) << epochBits
		}
		t.inKey, read.Fields = withKeyMembers(k.input, read.Fields)
	}
	k.table, k.row = t, decode.NewRow(len(read.Fields))
	t.keys, err = view.NewTableKeys(k.input, layout)
	if err != nil {
		return err
	}
	k.view, err = view.New(k.withOrigin(&read), source, layout)
	return err
}

// judgeVersion is judge for a table. A job's start does not apply: a row counts however long ago it was written.
func (k *Evaluator) judgeVersion(r *log.Record, l *Result) outcome.Decision {
	l.Version.sweeping, l.Version.Patch, l.Version.Filtered, l.Version.Marked = sweeping{}, nil, false, false
	k.patcher.reset()
	deletes, err := k.seeVersion(r, l)
	if err != nil {
		return k.undecoded(err)
	}
	if k.view.Op == "t" {
		return k.judgeTruncate(r, l)
	}
	if l.Version.Sweeps {
		return outcome.Decision{Outcome: crdt.Counted, Time: crdt.MinTime}
	}
	if r.Value != nil {
		k.showFields(r, l, deletes || (k.input.Envelope == plan.Upsert && k.flagsDelete()))
	}
	if k.patcher != nil {
		k.findMissing(l.Writer)
	}
	v := k.versionTime(r, deletes)
	rejected := !deletes && k.table.ownTimes && k.rejects()
	if rejected && k.input.IsPlainTable() {
		return k.leaveOut(r, l)
	}
	if rejected {
		v = k.versionTime(r, true)
	}
	if v.Outcome != crdt.Counted {
		return v
	}
	if k.input.ByCommit {
		v.Time = k.commitTime(r, v.Time)
	}
	l.Moves = v.Time != crdt.MinTime && !k.input.Clock
	l.Version.nulled, k.table.failed = false, k.table.failed[:0]
	k.dateVersion(r, &l.Version, v.Time, deletes, rejected)
	if k.input.RanksRevisions {
		l.Version.Revision = revisionIn(r.Headers)
	}
	v.Reason = k.evaluateVersion(l, deletes, rejected)
	if v.Reason != "" {
		v.Outcome = crdt.Invalid
		if k.input.Envelope == plan.Debezium && documentAsText.Match(r.Value) {
			v.Reason = mongoReason + k.input.SourceMap.Say("envelope: upsert")
		}
	} else if l.Version.Deletes && k.input.IsPlainTable() { // where is null, or has failed
		return k.leaveOut(r, l)
	}
	v.Nulled = l.Version.nulled && v.Reason == ""
	return v
}

// leaveOut is the decision on a record of a plain table that where does not pass. Like an event, it moves the watermark if it has a time.
func (k *Evaluator) leaveOut(r *log.Record, l *Result) outcome.Decision {
	v := k.versionTime(r, true)
	l.Moves = v.Time != crdt.MinTime
	v.Outcome = crdt.Filtered
	return v
}

// documentAsText matches a change whose row is a text.
var documentAsText = regexp.MustCompile(`"after"\s*:\s*"`)

const mongoReason = "after is a text, as Debezium writes it for MongoDB: flatten it with ExtractNewDocumentState, and read that with "

// rejects reports whether where is false of the evaluator's row. Such an update is a delete, which needs nothing but its key.
func (k *Evaluator) rejects() bool {
	if k.input.Where == nil {
		return false
	}
	if k.patcher.defersWhere() {
		return !k.patcher.mayPass(k.row.Values)
	}
	v, err := k.input.Where.Eval(k.row.Values)
	return err == nil && v.Kind() == crdt.KindBool && !v.Bool()
}

// nulls reports whether a record counts although an expression has failed, and then raises a doubt. So a table's update does, whose row
// would otherwise keep its old values. A field that can't be read as its column's type still makes its record invalid.
func (k *Evaluator) nulls(p *expr.Program, failure error, l *Result) bool {
	unreadable := func(f *expr.Node) bool { return k.row.Values[f.Slot].IsUnusable() }
	if !k.input.Table || expr.Tree(p).IsColumn() || expr.IsNoTime(failure) || slices.ContainsFunc(expr.Tree(p).Fields(), unreadable) {
		return false
	}
	if k.input.MarksFailures {
		k.row.Doubt("an expression fails, so the table's row is withheld: " + failure.Error())
		return true
	}
	k.row.Doubt("an expression fails, and is null in the table's row: " + failure.Error())
	l.Version.nulled = true
	return true
}

// seeVersion decodes a record into the evaluator's row, and reports whether it deletes its row.
func (k *Evaluator) seeVersion(r *log.Record, l *Result) (deletes bool, err error) {
	in, keys := k.input, &k.table.keys
	tombstone := !r.Oversized && (r.Value == nil || in.SpelledTombstones && view.IsTombstone(r.Value))
	if tombstone && in.FiltersRepeats { // it has no position, so its repeat would delete a row that has come again
		return false, view.ErrNoRow
	}
	if tombstone {
		if err := k.view.SeeTombstone(r, k.row, &l.Written); err != nil {
			return false, err
		}
	} else if err = k.see(r, l); err != nil {
		return false, err
	}
	switch {
	case in.Envelope == plan.Upsert:
		return tombstone || k.view.Op == "d", keys.Read(r.Key, k.row, &l.Written)
	case !tombstone && in.Envelope == plan.JobRows:
		return k.seeRank(r, l)
	case !tombstone:
		return k.view.Op == "d", nil
	}
	return true, keys.ReadTombstone(r.Key, k.row, &l.Written)
}

// versionTime returns a version's own time. It is crdt.MinTime for a delete without a usable one, and where the time is that of a log that
// has none.
func (k *Evaluator) versionTime(r *log.Record, deletes bool) outcome.Decision {
	timeless := outcome.Decision{Outcome: crdt.Counted, Time: crdt.MinTime}
	f := k.input.Time.Field
	if k.row.Values[f].IsNull() && (deletes || k.input.Fields[f].Own == plan.OwnTimestamp) {
		return timeless
	}
	et, err := k.eventTime()
	var why string
	if err == nil {
		why = k.implausible(et, r.Timestamp)
	}
	switch {
	case deletes && (err != nil || why != ""):
		return timeless
	case err != nil:
		return outcome.Decision{Outcome: crdt.Invalid, Time: crdt.MinTime, Reason: k.because(err)}
	case why != "":
		return outcome.Decision{Outcome: crdt.Implausible, Time: et, Reason: why}
	}
	k.view.SetEventTime(k.row, et)
	return outcome.Decision{Outcome: crdt.Counted, Time: et}
}

// evaluateVersion evaluates the key and the values of the evaluator's row. It returns why the record is invalid, or nothing.
func (k *Evaluator) evaluateVersion(l *Result, deletes, rejected bool) (reason string) {
	if !deletes && !rejected {
		if err := k.checkNotNull(); err != nil {
			return k.because(err)
		}
	}
	filterFails := false
	if !deletes && !rejected && !k.patcher.defersWhere() {
		passes, err := k.holds(k.input.Where)
		if err != nil && !k.nulls(k.input.Where, err, l) {
			return k.because(err)
		}
		filterFails = err != nil && k.input.MarksFailures
		rejected = !passes && !filterFails
	}
	l.Version.Deletes = deletes || rejected
	if reason = k.primaryKey(l); reason != "" {
		return reason
	}
	l.Version.Marked = rejected && !deletes && k.patcher != nil && k.patcher.MarksFiltered
	if rejected {
		k.keepFiltered(l)
	} else if !deletes {
		l.Undecided = k.patcher.defersWhere()
		reason = k.keepVersion(l, filterFails)
	}
	if reason == "" && k.view.Op == "u" {
		k.deleteOldKey(l)
	}
	return reason
}

// keepVersion evaluates the values of a version that is no delete. It returns why the record is invalid, or nothing.
func (k *Evaluator) keepVersion(l *Result, filterFails bool) (reason string) {
	if filterFails {
		clear(l.Args)
	} else if reason = k.keep(l); reason != "" {
		return reason
	}
	if reason = k.addPatch(l); reason != "" || (!filterFails && len(k.table.failed) == 0) {
		return reason
	}
	var p crdt.Patch
	if err := p.Read(l.Version.Patch, crdt.AppendValues(nil, l.Args...)); err != nil {
		return k.because(err)
	}
	for _, item := range k.table.failed {
		p.Fail(item)
	}
	if filterFails && k.patcher != nil {
		p.FailFilter(len(l.Args) + len(k.patcher.Operands))
	} else if filterFails {
		p.FailFilter(len(l.Args))
	}
	l.Version.Patch = p.AppendHeader(nil)
	return ""
}

// primaryKey encodes the key of a version. That of another job's row is followed by the hash of its identity.
func (k *Evaluator) primaryKey(l *Result) (reason string) {
	for _, f := range k.table.oldKey {
		if k.row.Values[f.field].IsNull() {
			return k.input.Fields[f.field].Name + " is null or absent, and key must name the table's primary key"
		}
	}
	if reason = k.key(l); reason == "" && k.input.Envelope == plan.JobRows {
		l.Key = record.AppendHash(l.Key, k.table.identity)
	}
	if reason == "" && k.table.ownTimes {
		return k.nullInKey()
	}
	return reason
}

// nullInKey returns why a record is invalid if a member of its primary key is null, or nothing.
func (k *Evaluator) nullInKey() (reason string) {
	for _, p := range k.input.Key {
		if v, err := k.value(p); err == nil && v.IsNull() {
			return fmt.Sprintf("the primary key %.*s is null or absent: it must be in the record's key or value, spelt as in the job", expr.MaxBytes, p)
		}
	}
	return ""
}

// deleteOldKey makes an update that changes the primary key delete the row that had the old one.
func (k *Evaluator) deleteOldKey(l *Result) {
	values, moves := k.row.Values, false
	for _, f := range k.table.oldKey {
		if values[f.slot].IsNull() {
			return
		}
		moves = moves || values[f.slot] != values[f.field]
	}
	if !moves {
		return
	}
	for _, f := range k.table.oldKey {
		values[f.field] = values[f.slot]
	}
	var old Result
	if k.primaryKey(&old) == "" && !bytes.Equal(old.Key, l.Key) {
		moved := MadeRow{Key: bytes.Clone(l.Key), Args: lists.Map(l.Args, crdt.Value.Clone)}
		l.Made = &Made{Exploded: true, Rows: []MadeRow{{Key: old.Key, Rank: OldKeyRank}, moved}}
	}
}
