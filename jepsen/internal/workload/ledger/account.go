package ledger

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// wholeState is the operation of a ledger's entry that stands for all writes that a region held of a shard.
const wholeState = "state"

type write struct {
	tables.Write
	shard uint32
	size  int
}

// recordedWrite is a write as a recording keeps it.
type recordedWrite struct {
	Write tables.Write
	Size  int
}

func (w write) recorded() recordedWrite { return recordedWrite{w.Write, w.size} }

func (w write) acknowledged() bool { return w.Ack == drill.Acknowledged }

// account is the writes to a table, and what was found of them in the end.
type account struct {
	table    string
	quorum   bool
	topology schedule.Topology
	losses   tables.Losses
	writes   []write
	values   map[string]*watershedv1.TableValue
	ledger   []*watershedv1.Conflict // of all tables
	whole    bool                    // all regions had caught up, so the ledger gets no more
}

// judge returns what is wrong for certain, and what is open: wrong unless the ledger still changes.
func (a account) judge() (certain, open tables.Flaws) {
	listed, strangers := map[string]*watershedv1.Conflict{}, map[string]bool{}
	for _, c := range a.ledger {
		if key := c.GetKey().GetText(); c.GetTable() == a.table {
			strangers[key] = true
			if listed[key] == nil || !c.GetDoubt() {
				listed[key] = c
			}
		}
	}
	for key := range a.values {
		strangers[key] = true
	}
	for _, w := range a.writes {
		delete(strangers, w.Key)
		stands, entry := a.values[w.Key], listed[w.Key]
		flaw := func(in *tables.Flaws, p verdict.Promise, what string) { in.Add(p, a.table+": "+what, w.String()) }
		switch c := a.count(w, stands != nil, entry != nil); {
		case w.Ack == drill.Differs:
			flaw(&certain, verdict.Retries, "a retry was taken for another write")
		case c.Doubled > 0, w.Ack == drill.Refused && entry != nil:
			flaw(&certain, verdict.Ledger, "a write was refused, and was made")
		case stands != nil && !bytes.Equal(stands.GetBytes(), value(w.Key, w.size)):
			flaw(&certain, verdict.Durable, "a key has another value than was written")
		case stands != nil && entry != nil && !entry.GetDoubt():
			flaw(&open, verdict.Ledger, "a write is in the table and in the ledger")
		case stands != nil, !w.acknowledged(), a.mayVanish(w):
		case a.quorum && !a.mayBeListed(w):
			flaw(&certain, verdict.Durable, "an acknowledged quorum write is gone")
		case c.Lost > 0 && a.whole:
			flaw(&certain, verdict.Ledger, "an acknowledged write is neither in the table nor in the ledger")
		case c.Lost > 0:
			flaw(&open, verdict.Ledger, "an acknowledged write is not in the table, and some region has not caught up")
		}
	}
	for _, key := range lists.SortedKeys(strangers) {
		certain.Add(verdict.Ledger, a.table+": nobody wrote a key that is in the table or in the ledger", fmt.Sprintf("key %.100q", key))
	}
	return certain, open
}

// count counts one write. A whole state in the ledger lists those of its shard up to its epoch (docs/runbook.md, "Writes were lost").
func (a account) count(w write, stands, listed bool) (c drill.Count) {
	var place byte
	if stands {
		place |= drill.Present
	}
	if listed || slices.ContainsFunc(a.ledger, func(x *watershedv1.Conflict) bool {
		return x.GetOperation() == wholeState && x.GetShard() == w.shard && x.GetEpoch() >= w.Epoch
	}) {
		place |= drill.InLedger
	}
	c.Values([]drill.Ack{w.Ack}, []byte{place})
	return c
}

// mayVanish reports whether a write may be gone without a trace: its region has forgotten it, and no other region need have had it
// (docs/operations/restore.md). One region alone confirms a quorum write only if it is the only one, beside a witness, or after a force.
func (a account) mayVanish(w write) bool {
	alone := len(a.topology.Regions()) == 1 || len(a.topology.Regions()) == 2 && a.topology.HasWitness() || a.losses.Forced(w.End)
	return a.losses.Forgot(w.Write) && (!a.quorum || alone || len(a.losses.Amnesias()) > 1)
}

// mayBeListed reports whether a quorum write may end in the ledger: a majority has forgotten it, or the shard had two histories.
// A force may drop any earlier write, so its time does not matter.
func (a account) mayBeListed(w write) bool {
	return a.losses.Forgotten(w.Begin, w.End) || a.losses.Split(tables.Forever)
}
