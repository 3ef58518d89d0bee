package crdts

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// digits is how many increments a counter gets. Each is another power of 4, so the sum says how often each has counted, up to 3
// times. A lost one can't hide behind a doubled one.
const digits = 24

// op is a write to a table of a type.
type op struct {
	tables.Write
	typ     string
	parted  bool   // the table has parts
	removes bool   // it decrements, deletes or removes
	digit   int    // of an increment
	text    string // a register's value, or a set's element
}

// recordedOp is an op as a recording keeps it.
type recordedOp struct {
	Write           tables.Write
	Type            string
	Parted, Removes bool
	Digit           int
	Text            string
}

func (o op) recorded() recordedOp {
	return recordedOp{o.Write, o.typ, o.parted, o.removes, o.digit, o.text}
}

func (o op) table() string {
	if o.parted {
		return o.typ + withParts
	}
	return o.typ
}

func (o op) path() string { return o.table() + " " + o.Key }

func (o op) amount() int64 {
	if o.removes {
		return -1 << (2 * o.digit)
	}
	return 1 << (2 * o.digit)
}

func (o op) sure() bool     { return o.Ack == drill.Acknowledged }
func (o op) possible() bool { return o.Ack != drill.Refused }

func (o op) String() string {
	verb := "add"
	if o.removes {
		verb = "remove"
	}
	switch o.typ {
	case counter, updown:
		return fmt.Sprintf("%s: %+d, %v", o.typ, o.amount(), o.Write)
	case set:
		return fmt.Sprintf("%s: %s %s as %v, having observed %v, %v", o.typ, verb, o.text, o.ID, o.Observed, o.Write)
	}
	return fmt.Sprintf("%s: %s %s with timestamp %d, %v", o.typ, verb, o.text, o.Stamp, o.Write)
}

// forget makes the outcome of writes unknown that their region has forgotten (docs/operations/restore.md). In format 1 a region may
// also lose those that it takes after a start from old disks.
func forget(ops []op, losses tables.Losses, format int) {
	for i, o := range ops {
		if format == 1 {
			o.LastTry = 0
		}
		if o.sure() && losses.Forgot(o.Write) {
			ops[i].Ack = drill.Unknown
		}
	}
}

// seenFrom returns the operations as one region must have them at least: those that others have acknowledged may not have arrived.
func seenFrom(region string, ops []op) []op {
	return lists.Map(ops, func(o op) op {
		if o.sure() && o.Region != region {
			o.Ack = drill.Unknown
		}
		return o
	})
}

// judge compares the values, by op.path, with the operations.
func judge(ops []op, values map[string]*watershedv1.TableValue) (flaws tables.Flaws) {
	keys := groups(ops, op.path)
	for _, path := range lists.SortedKeys(values) {
		if keys[path] == nil {
			flaws.Add(verdict.CRDTs, "nobody wrote a key that has a value", path)
		}
	}
	for _, path := range lists.SortedKeys(keys) {
		switch ops, v := keys[path], values[path]; ops[0].typ {
		case counter, updown:
			judgeCounter(&flaws, ops, v.GetCount().GetInt())
		case register:
			if got := string(v.GetBytes()); !mayBeLast(ops, got) {
				flaws.Add(verdict.CRDTs, "a register does not hold its last write", fmt.Sprintf("%s is %q after %v", path, got, ops))
			}
		default:
			judgeSet(&flaws, ops, lists.Map(v.GetElements().GetElements(), func(e []byte) string { return string(e) }))
		}
	}
	return flaws
}

func groups(ops []op, by func(op) string) map[string][]op {
	all := map[string][]op{}
	for _, o := range ops {
		all[by(o)] = append(all[by(o)], o)
	}
	return all
}

// judgeCounter takes a sum apart, from its lowest digit.
func judgeCounter(flaws *tables.Flaws, ops []op, sum int64) {
	rest := sum
	for _, o := range slices.SortedFunc(slices.Values(ops), func(a, b op) int { return a.digit - b.digit }) {
		times := rest / o.amount() & 3
		rest -= times * o.amount()
		var c drill.Count
		c.Sum([]drill.Ack{o.Ack}, []drill.Total{{All: int(times), Distinct: -1}})
		record := fmt.Sprintf("%v; it is in the sum %d times", o, times)
		switch {
		case c.Lost > 0:
			flaws.Add(verdict.Durable, "an acknowledged increment is lost", record)
		case c.Doubled > 0 && o.possible():
			flaws.Add(verdict.Retries, "an increment counts more than once", record)
		case c.Doubled > 0:
			flaws.Add(verdict.CRDTs, "an increment was refused, and counts", record)
		}
	}
	if rest != 0 {
		flaws.Add(verdict.CRDTs, "a counter holds what nobody added", fmt.Sprintf("%s is %d, of which %d are unexplained", ops[0].path(), sum, rest))
	}
}

// mayBeLast reports whether the write with the highest timestamp may have left a text, "" for none. It goes by the timestamps that the
// writes carried, since they come from the nodes' clocks.
func mayBeLast(ops []op, text string) bool {
	var least uint64
	for _, o := range lists.Filter(ops, op.sure) {
		least = max(least, o.Stamp)
	}
	return least == 0 && text == "" || slices.ContainsFunc(ops, func(o op) bool {
		return o.possible() && o.Stamp >= least && (o.removes && text == "" || !o.removes && text == o.text)
	})
}

func judgeSet(flaws *tables.Flaws, ops []op, elements []string) {
	of := groups(ops, func(o op) string { return o.text })
	for _, e := range elements {
		if of[e] == nil {
			flaws.Add(verdict.CRDTs, "nobody added an element that is in a set", fmt.Sprintf("%s has %q", ops[0].path(), e))
		}
	}
	for _, e := range lists.SortedKeys(of) {
		var mayBeIn, mayBeOut bool
		if ops[0].typ == lwwSet {
			mayBeIn, mayBeOut = mayBeLast(of[e], e), mayBeLast(of[e], "")
		} else {
			mayBeIn, mayBeOut = survives(of[e], op.possible, op.sure), !survives(of[e], op.sure, op.possible)
		}
		switch in := slices.Contains(elements, e); {
		case in && !mayBeIn:
			flaws.Add(verdict.CRDTs, "a set has an element that was removed, or never added", fmt.Sprint(of[e]))
		case !in && !mayBeOut:
			flaws.Add(verdict.CRDTs, "a set lacks an element whose addition nothing has removed", fmt.Sprint(of[e]))
		}
	}
}

// survives reports whether one of the additions that count was observed by none of the writes that count. A removal takes away exactly
// what it has observed, and an addition replaces it.
func survives(ops []op, addition, write func(op) bool) bool {
	return slices.ContainsFunc(ops, func(a op) bool {
		return !a.removes && addition(a) && !slices.ContainsFunc(ops, func(o op) bool { return write(o) && slices.Contains(o.Observed, a.ID) })
	})
}
