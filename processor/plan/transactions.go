package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// TallyStage is the name of the stage that counts a database's changes against the records that end its transactions. Only a Consistent job
// may have it. No stage reads it: its rows tell whether a cut has whole transactions.
const TallyStage = "_transactions"

// The members of the tally's key. A tally that an earlier release has stored has none, and has one row for the tables that its topics are named after.
const (
	_               = iota // a constant, which brings all rows to one shard
	tallyCollection        // SCHEMA.TABLE, as the database has it
	tallyTruncate          // empty, or the id of a truncate: it has no key, so its repeat may be in another partition
)

// The tally's sources are the topic of transactions, and then those of the tables. Each has these aggregates, in this order.
const (
	TallyChanges = iota // how many changes it announces, or has
	TallyIDs            // the sum of their transactions' ids
	TallyHashes         // and that of hashes of those
	// TallyClosed is the latest time at which no snapshot was under way: that of a transaction, or of the last row of a whole snapshot.
	TallyClosed
	TallyCopied // of a table: the latest time of a snapshot's row
	TallyDone   // of a table: that of its last row in a snapshot

	tallyOfEnds, tallyOfTable = TallyClosed + 1, TallyDone + 1
)

// Tally returns the TallyStage, or nil.
func (p *Plan) Tally() *Stage {
	if i := slices.IndexFunc(p.Stages, func(s *Stage) bool { return s.Name == TallyStage }); i >= 0 && p.Consistent {
		return p.Stages[i]
	}
	return nil
}

func (p *Plan) placeTally() {
	if s := p.Tally(); s != nil && len(s.Key) > tallyCollection {
		s.placed = 1
	}
}

// KeepsPositions reports whether one of the job's inputs does.
func (p *Plan) KeepsPositions() bool {
	return slices.ContainsFunc(p.Sources(), func(in Input) bool { return in.KeepsPositions })
}

// Balance is what the records of a cut leave open of their transactions. The zero Balance is that of whole transactions.
type Balance struct {
	// Changes is how many more are announced than have arrived. IDs and Hashes are the same, weighted as in the tally. All wrap around.
	Changes, IDs, Hashes int64
	InSnapshot           bool
	// Captured says that what is open is of captured tables. Changes is then by how many their records differ from those announced.
	Captured bool
}

func (b *Balance) add(changes, ids, hashes int64) {
	b.Changes, b.IDs, b.Hashes = b.Changes+changes, b.IDs+ids, b.Hashes+hashes
}

// TallyReader makes a Balance of the tally's rows.
//
// The end of a transaction names all tables that it has changed. Those whose changes the job's topics have had are the job's. Until a
// topic has had one, its name stands for its table.
type TallyReader struct {
	topics         []talliedTopic
	collections    map[string]*talliedCollection
	closed, copied int64
	copying        bool // a table's last snapshot lacks its last row

	tally    *Stage
	captures captureTallies // nil unless the tally is of captured tables, which need none of the above
}

type talliedTopic struct {
	name        string
	known, done bool // it has had a change that names its table; the last row of a snapshot
}

type talliedCollection struct {
	Balance
	ofJob bool
}

// NewTallyReader returns a reader of the rows of a TallyStage.
func NewTallyReader(tally *Stage) *TallyReader {
	if tally.Inputs[0].TalliesCapture {
		return &TallyReader{tally: tally, captures: newCaptureTallies(tally)}
	}
	r := &TallyReader{collections: map[string]*talliedCollection{}}
	for i := range tally.Inputs[1:] {
		in := &tally.Inputs[1+i]
		r.topics = append(r.topics, talliedTopic{name: cmp.Or(in.CopyOf, in.Topic)})
	}
	return r
}

// Add takes a row, and does not keep it.
func (r *TallyReader) Add(key, values []crdt.Value) {
	if r.captures != nil {
		r.captures.add(r.tally, key, values)
		return
	}
	name, truncate := ".", false
	if len(key) > tallyTruncate {
		name, truncate = key[tallyCollection].Text(), key[tallyTruncate].Text() != ""
	}
	c, named := r.collections[name], !strings.HasSuffix(name, ".")
	if c == nil {
		c = &talliedCollection{ofJob: !named}
		r.collections[strings.Clone(name)] = c
	}
	c.add(wrapped(values[TallyChanges]), wrapped(values[TallyIDs]), wrapped(values[TallyHashes]))
	r.closed = max(r.closed, wrapped(values[TallyClosed]))
	for i := range r.topics {
		topic, table := &r.topics[i], values[tallyOfEnds+i*tallyOfTable:]
		changes, copies := wrapped(table[TallyChanges]), int64(1)
		if truncate {
			copies = max(changes, 1)
		}
		c.add(-changes/copies, -wrapped(table[TallyIDs])/copies, -wrapped(table[TallyHashes])/copies)
		if changes > 0 || !table[TallyCopied].IsNull() {
			c.ofJob, topic.known = true, topic.known || named
		}
		copied := wrapped(table[TallyCopied])
		r.closed, r.copied = max(r.closed, wrapped(table[TallyClosed])), max(r.copied, copied)
		r.copying = r.copying || wrapped(table[TallyDone]) < copied
		topic.done = topic.done || !table[TallyDone].IsNull()
	}
}

// Balance returns that of the rows so far.
func (r *TallyReader) Balance() (b Balance) {
	if r.captures != nil {
		return r.captures.balance()
	}
	for name, c := range r.collections {
		if c.ofJob || slices.ContainsFunc(r.topics, func(t talliedTopic) bool { return !t.known && isNamedAfter(t.name, name) }) {
			b.add(c.Changes, c.IDs, c.Hashes)
		}
	}
	b.InSnapshot = r.copied > r.closed && (r.copying || slices.ContainsFunc(r.topics, func(t talliedTopic) bool { return !t.done }))
	return b
}

// isNamedAfter reports whether a topic is PREFIX.SCHEMA.TABLE for a collection, or is shorter and ends with TABLE.
func isNamedAfter(topic, collection string) bool {
	if strings.Count(topic, ".") < 2 {
		return strings.HasSuffix(collection, "."+topic[strings.LastIndexByte(topic, '.')+1:])
	}
	return strings.HasSuffix(topic, "."+collection)
}

// wrapped returns a whole number modulo 2^64, and 0 for null.
func wrapped(v crdt.Value) (n int64) {
	if v.Kind() == crdt.KindInt {
		return v.Int()
	}
	for _, digit := range v.Text() { // a sum beyond 64 bits, which is not negative
		n = 10*n + int64(digit-'0')
	}
	return n
}

// Transaction returns the id of the transaction that is open, if it looks as if there is only one.
func (b Balance) Transaction() (id int64, ok bool) {
	if b.Captured || b.Changes == 0 || b.IDs%b.Changes != 0 || b.Hashes%b.Changes != 0 {
		return 0, false
	}
	return b.IDs / b.Changes, true
}
