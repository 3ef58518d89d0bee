package scenario

import "time"

// TablePartitions is the number of partitions of each input that holds a table.
const TablePartitions = 2

// changelog is the way in which a topic tells the changes of a table.
type changelog int

const (
	upserts  changelog = iota
	debezium           // Debezium's envelope in JSON
	versions           // an append-only topic, of which a view keeps each key's last row
)

// tableColumns are the columns of every table: its primary key k, a foreign key, a value, and the time of the change.
const tableColumns = "k STRING, fk STRING, w BIGINT, ts TIMESTAMP(3)"

// tableOptions describes an input that holds the changes of a table.
type tableOptions struct {
	changelog changelog
	// versioned gives the table a watermark. Its rows are never deleted then: Flink dates a delete back to the row that it removes, so
	// a temporal join's result would depend on which input is read first.
	versioned      bool
	firstBatchOnly bool
}

// table declares a table with tableColumns, draws its changes, and returns its name.
func (b *builder) table(options tableOptions) string {
	topic := Topic{b.name("table"), TablePartitions}
	b.scenario.Inputs = append(b.scenario.Inputs, topic)
	delay := pick(b, 10, batchSeconds)
	b.drawChanges(topic, options, delay)

	columns := tableColumns
	if options.versioned {
		columns += watermark(delay)
	}
	switch options.changelog {
	case upserts:
		b.createTable(topic.Name, columns+primaryKey("k"), upsertOptions)
	case debezium:
		b.createTable(topic.Name, columns+primaryKey("k"), debeziumOptions+fromEarliest)
	case versions:
		b.createTable(topic.Name, columns, jsonOptions+fromEarliest)
		return b.view("SELECT k, fk, w, ts FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) AS place FROM %s) WHERE place = 1", topic.Name)
	}
	return topic.Name
}

// drawChanges keeps the changes of a key in one partition and in the order of their times, as a database's log has them.
func (b *builder) drawChanges(topic Topic, options tableOptions, delaySeconds int) {
	rows := map[string]object{}
	changedAt := map[string]int{}
	for _, a := range b.arrivals(topic.Partitions) {
		if options.firstBatchOnly && a.batch > 0 {
			break
		}
		key := b.keyIn(tableKeys, a.partition, topic.Partitions)
		second := b.disordered(a, delaySeconds)
		if last, changed := changedAt[key]; changed && second <= last {
			second = a.second
		}
		changedAt[key] = second
		at := b.eventTime(second)

		before := rows[key]
		after := object{"k": key, "fk": pick(b, tableKeys...), "w": 10 + b.random.IntN(90), "ts": sqlTimestamp(at)}
		if before != nil && !options.versioned && b.oneIn(4) {
			after = nil
		}
		rows[key] = after

		record := Record{Topic: topic.Name, Partition: a.partition, Key: object{"k": key}.String()}
		if options.changelog == debezium {
			record.Value = envelope(before, after, at).String()
		} else if after != nil {
			record.Value = after.String()
		}
		b.addRecord(a.batch, record)
	}
}

// envelope returns a change as Debezium writes it.
func envelope(before, after object, at time.Time) object {
	operation := "u"
	if before == nil {
		operation = "c"
	} else if after == nil {
		operation = "d"
	}
	return object{"op": operation, "before": before, "after": after, "source": object{"ts_ms": at.UnixMilli()}}
}
