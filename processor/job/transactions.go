package job

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/unicode15"
	"github.com/watershed-db/watershed/processor/plan"
)

// The members by which a job keeps the transactions of a database whole.
const transactionsMember, transactionsFromMember = "transactions", "transactions_from"

// tallyOfEnds reads Debezium's topic of transactions. Its parameters are the topic, the first time that counts, the condition for a table
// of the job, and the weights of a transaction. The aggregates are those of plan.TallyChanges and so on.
const tallyOfEnds = `topic: %q
time: {field: ts_ms, unit: ms}
explode: data_collections
where: 'status == "END" && ts_ms >= %d'
aggregates:
  announced: {of: 'sum(data_collections.event_count)', where: '%[3]s'}
  announced_ids: {of: 'sum(data_collections.event_count * %[4]s)', where: '%[3]s'}
  announced_hashes: {of: 'sum(data_collections.event_count * %[5]s)', where: '%[3]s'}
  ended: 'max(ts_ms)'`

// tallyOfTable reads the changes of a table. Its parameters are its number, the first time that counts, and the weights of a transaction.
const tallyOfTable = `envelope: debezium-with-deletes
time: {field: $envelope.source.ts_ms, unit: ms}
where: '$envelope.source.ts_ms >= %[2]d'
aggregates:
  changes%[1]d: {of: 'count()', where: '($envelope.transaction.id ?? "") != ""'}
  ids%[1]d: {of: 'sum(%[3]s)', where: '($envelope.transaction.id ?? "") != ""'}
  hashes%[1]d: {of: 'sum(%[4]s)', where: '($envelope.transaction.id ?? "") != ""'}
  closed%[1]d: {of: 'max($envelope.source.ts_ms)', where: '($envelope.source.snapshot ?? "") == "last"'}
  copied%[1]d: {of: 'max($envelope.source.ts_ms)', where: '$envelope.op == "r" && ($envelope.source.snapshot ?? "incremental") != "incremental"'}
  done%[1]d: {of: 'max($envelope.source.ts_ms)', where: '($envelope.source.snapshot ?? "") in ["last", "last_in_data_collection"]'}`

// weights returns the expressions for the number of a transaction, and for a hash of it. PostgreSQL's connector appends a position to the
// number, which differs from record to record.
func weights(idField string) (id, hash string) {
	id = fmt.Sprintf(`int(split(%s, ":", 0))`, idField)
	return id, fmt.Sprintf("hash_bucket(row(%s), %d)", id, 1<<30)
}

// tallyEntry returns the entry of `stages` for the plan.TallyStage, if the job has transactions. It follows the file's own entries.
func (p *parser) tallyEntry(root *yaml.Node, m map[string]strict.Pair) (entry []strict.Pair) {
	option := m[transactionsMember]
	if from := m[transactionsFromMember]; from.Given() && !option.Given() {
		p.Fail(from.Key, transactionsMember+" as well", "%s names no topic of transactions", transactionsFromMember)
	}
	if !option.Given() {
		return nil
	}
	topic, ok := p.Text(option.Value, transactionsMember, "Debezium's topic of transactions, such as shop.transaction")
	tables := p.databaseTables(append(lists.Map(p.graph.entries, func(e strict.Pair) *yaml.Node { return e.Value }), root))
	switch {
	case !ok:
	case !p.consistent:
		p.Fail(option.Key, p.sourceMap.Either("consistent: true", "consistent = true")+" as well", "only a consistent job can keep transactions whole")
	case len(tables) == 0:
		p.Fail(option.Key, "a table with "+p.sourceMap.Say("envelope: debezium"), "the job has transactions, but reads no database")
	case memberOf(tables[0], "schema") != nil:
		p.Fail(option.Key, "JSON, or a schema registry", "the topic of transactions can't be read with the schema of a table")
	default:
		p.keepsTransactions = true
		stage := nodeAt(option.Value, "window: {global: true}\nsources: []")
		memberOf(stage, "sources").Content = tallySources(option.Value, topic, p.transactionsFrom(m[transactionsFromMember]), tables)
		return []strict.Pair{{Key: nodeAt(option.Key, plan.TallyStage), Value: stage}}
	}
	return nil
}

// databaseTables returns one source for each topic of Debezium that some stages read.
func (p *parser) databaseTables(stages []*yaml.Node) (tables []*yaml.Node) {
	for _, stage := range stages {
		sources := memberOf(stage, "sources")
		if sources == nil {
			continue
		}
		for _, s := range sources.Content {
			isKnown := func(other *yaml.Node) bool { return textOf(other, "topic") == textOf(s, "topic") }
			if strings.HasPrefix(textOf(s, "envelope"), plan.EnvelopeNames[Debezium]) && !slices.ContainsFunc(tables, isKnown) {
				tables = append(tables, s)
			}
		}
	}
	return tables
}

func (p *parser) transactionsFrom(m strict.Pair) int64 {
	if !m.Given() {
		return 0
	}
	at, err := time.Parse(time.RFC3339, m.Value.Value)
	if err != nil {
		p.Fail(m.Value, "a time such as 2027-01-31T09:00:00Z", "%s is %q", transactionsFromMember, strict.Shorten(m.Value.Value))
	}
	return max(at.UnixMilli(), 0)
}

func tallySources(at *yaml.Node, topic string, from int64, tables []*yaml.Node) []*yaml.Node {
	id, hash := weights("id")
	ofJob := strings.ReplaceAll(strings.Join(lists.Map(tables, isCollection), " || "), "'", "''")
	ends := nodeAt(at, fmt.Sprintf(tallyOfEnds, topic, from, ofJob, id, hash))
	sources := []*yaml.Node{withMembers(ends, tables[0], "format", "framing", "unframed")}
	id, hash = weights("$envelope.transaction.id")
	for i, table := range tables {
		changes := nodeAt(at, fmt.Sprintf(tallyOfTable, i, from, id, hash))
		sources = append(sources, withMembers(changes, table, "topic", "format", "framing", "unframed", "schema", "message", "copy"))
	}
	return sources
}

// isCollection returns the condition by which the end of a transaction names a table. Its topic is PREFIX.SCHEMA.TABLE, or ends with TABLE.
func isCollection(table *yaml.Node) string {
	parts := strings.Split(textOf(table, "topic"), ".")
	if len(parts) < 3 {
		return "data_collections.data_collection endsWith " + unicode15.Quote("."+parts[len(parts)-1])
	}
	return "data_collections.data_collection == " + unicode15.Quote(strings.Join(parts[len(parts)-2:], "."))
}

// nodeAt parses YAML of this package. Mistakes in it are reported at another node.
func nodeAt(at *yaml.Node, text string) *yaml.Node {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return &yaml.Node{Line: at.Line, Column: at.Column} // only by a topic's name, which is rejected where it stands
	}
	var place func(*yaml.Node)
	place = func(n *yaml.Node) {
		n.Line, n.Column = at.Line, at.Column
		for _, child := range n.Content {
			place(child)
		}
	}
	place(&document)
	return document.Content[0]
}

// withMembers adds some members of another mapping to one, if that has them.
func withMembers(to, from *yaml.Node, names ...string) *yaml.Node {
	for pair := range slices.Chunk(from.Content, 2) {
		if slices.Contains(names, pair[0].Value) {
			to.Content = append(to.Content, pair...)
		}
	}
	return to
}

func textOf(n *yaml.Node, member string) string {
	if value := memberOf(n, member); value != nil {
		return value.Value
	}
	return ""
}

// followDatabase prepares a source of a job with transactions. Each of its records counts once, at the time of its commit.
func (p *parser) followDatabase(n *yaml.Node, s *scope, in *Input) {
	in.Tallies = p.keepsTransactions && p.job.stageName == plan.TallyStage
	slot := func(name string) int {
		if field := p.field(n, name, s); field != nil {
			slot, _ := field.Bare()
			return slot
		}
		return 0
	}
	switch {
	case !p.keepsTransactions || (!in.Tallies && !plan.HasImages(in.Envelope)):
	case in.Envelope == plan.NoEnvelope:
		id := slot("id")
		in.Position, in.Unwraps = &plan.Position{Sequence: id, LSN: id, Order: id}, in.Format == JSON
	case in.Tallies || in.Table:
		in.Position = &plan.Position{Sequence: slot("$envelope.source.sequence"), LSN: slot("$envelope.source.lsn"), Order: slot("$envelope.transaction.total_order")}
	default:
		p.Fail(n, p.sourceMap.Either("table: true", "a PRIMARY KEY"), "a job with transactions reads %s as events", in.Topic)
	}
}
