package scenario

import "time"

// eventOptions describes an append-only input.
type eventOptions struct {
	watermark      bool
	processingTime bool // it has the column pt. Each key is in one partition, so that its order is determined
	arrays         bool // it has the columns parts and items
	slowClock      bool // the producer of one partition may be hours behind
	skipFirstBatch bool
}

// events declares an append-only input with rowColumns, draws its records, and returns its name.
func (b *builder) events(options eventOptions) string {
	topic := Topic{b.name("events"), pick(b, 2, 2, 2, 4)}
	b.scenario.Inputs = append(b.scenario.Inputs, topic)
	delay := pick(b, 3, 10, batchSeconds)
	b.createTable(topic.Name, options.columns(delay), jsonOptions+fromEarliest)

	slowClock := options.slowClock && b.oneIn(3)
	for i, a := range b.arrivals(topic.Partitions) {
		if options.skipFirstBatch && a.batch == 0 {
			continue
		}
		event := object{
			"id": (len(b.scenario.Inputs)*10+a.partition)*idsPerPartition + i,
			"k":  pick(b, eventKeys...),
			"v":  b.amount(),
			"ts": sqlTimestamp(b.eventTime(b.disordered(a, delay))),
		}
		record := Record{Topic: topic.Name, Partition: a.partition}
		if options.processingTime {
			event["k"] = b.keyIn(eventKeys, a.partition, topic.Partitions)
			record.Age = time.Duration(b.random.IntN(100)) * time.Millisecond
		}
		if options.arrays {
			event["parts"] = b.amounts()
			event["items"] = b.items()
		}
		if slowClock && a.partition == 1 {
			record.Age = 3 * time.Hour
		}
		record.Value = event.String()
		b.addRecord(a.batch, record)
	}
	return topic.Name
}

func (o eventOptions) columns(delaySeconds int) string {
	columns := rowColumns
	if o.arrays {
		columns += ", parts ARRAY<BIGINT>, items ARRAY<ROW<sku STRING, amounts ARRAY<BIGINT>>>"
	}
	if o.processingTime {
		columns += ", pt AS PROCTIME()"
	}
	if o.watermark {
		columns += watermark(delaySeconds)
	}
	return columns
}

// amount draws from so few values that keys, rows and ranks repeat.
func (b *builder) amount() int {
	return 1 + b.random.IntN(4)
}

func (b *builder) amounts() []int {
	amounts := make([]int, b.random.IntN(4))
	for i := range amounts {
		amounts[i] = b.amount()
	}
	return amounts
}

func (b *builder) items() []object {
	items := make([]object, b.random.IntN(3))
	for i := range items {
		items[i] = object{"sku": pick(b, eventKeys...), "amounts": b.amounts()}
	}
	return items
}
