package scenario

// kinds lists the kinds of scenarios. A new one changes which kind the later seeds have, so their output has to be recorded again.
var kinds = []struct {
	name string
	draw func(*builder)
}{
	{"filter and projection", func(b *builder) {
		b.appendInOrder(b.project(b.filter(b.events(eventOptions{watermark: b.oneIn(2), slowClock: true}))))
	}},
	{"UNNEST", func(b *builder) {
		b.appendInOrder(b.sometimesStateless(b.unnest(b.events(eventOptions{watermark: b.oneIn(2), arrays: true, slowClock: true}))))
	}},
	{"UNNEST twice", func(b *builder) {
		b.appendInOrder(b.sometimesStateless(b.unnestTwice(b.events(eventOptions{watermark: b.oneIn(2), arrays: true}))))
	}},
	{"UNION ALL", func(b *builder) {
		options := eventOptions{watermark: b.oneIn(2)} // Flink unites an event time only with another one
		b.appendInOrder(b.sometimesStateless(b.unionAll(b.events(options), b.sometimesStateless(b.events(options)))))
	}},
	{"inner interval join", func(b *builder) {
		b.appendRows(b.intervalJoin("INNER", pick(b, b.shortInterval(), "INTERVAL '1' DAY")))
	}},
	{"outer interval join", func(b *builder) {
		b.appendRows(b.intervalJoin(pick(b, "LEFT", "RIGHT", "FULL"), b.shortInterval()))
	}},
	{"regular join", func(b *builder) {
		b.regularJoin(b.anyEvents(), b.anyEvents())
	}},
	{"temporal join with upserts", func(b *builder) {
		b.appendRows(b.lookup(upserts))
	}},
	{"temporal join with Debezium", func(b *builder) {
		b.appendRows(b.lookup(debezium))
	}},
	{"temporal join with a view", func(b *builder) {
		b.appendRows(b.lookup(versions))
	}},
	{"bounded OVER", func(b *builder) {
		b.appendRows(b.over(b.timedEvents(), "ts", pick(b, b.rangeFrame(), b.rowsFrame())))
	}},
	{"unbounded OVER", func(b *builder) {
		b.appendRows(b.over(b.timedEvents(), "ts", b.unboundedFrame()))
	}},
	{"deduplication", func(b *builder) {
		b.appendRows(b.keepFirst(b.timedEvents(), "ts"))
	}},
	{"deduplication or OVER by processing time", func(b *builder) {
		events := b.events(eventOptions{processingTime: true})
		if b.oneIn(2) {
			b.appendRows(b.keepFirst(events, "pt"))
		} else {
			b.appendRows(b.over(events, "pt", b.rowsFrame()))
		}
	}},
	{"window", func(b *builder) {
		pick(b, b.window, b.window, b.sessions)(b.timedEvents())
	}},
	{"window after UNION ALL", func(b *builder) {
		b.window(b.unionAll(b.timedEvents(), b.timedEvents()))
	}},
	{"window after deduplication", func(b *builder) {
		b.window(b.keepFirst(b.timedEvents(), "ts"))
	}},
	{"window after OVER", func(b *builder) {
		b.window(b.over(b.timedEvents(), "ts", pick(b, b.rangeFrame(), b.rowsFrame(), b.unboundedFrame())))
	}},
	{"window after a temporal join", func(b *builder) {
		b.window(b.lookup(pick(b, upserts, debezium)))
	}},
	{"window after an interval join", func(b *builder) {
		// Flink may send an outer join's unmatched row behind its own watermark, and the window then drops it.
		b.window(b.intervalJoin("INNER", b.shortInterval()))
	}},
	{"early firing", func(b *builder) {
		b.earlyFiring(b.timedEvents())
	}},
	{"global aggregate", func(b *builder) {
		b.globalAggregate(b.anyEvents())
	}},
	{"Top-N", func(b *builder) {
		pick(b, b.topEvents, b.topEvents, b.topTotals)(b.anyEvents())
	}},
	{"join of tables", (*builder).joinOfTables},
	{"idle timeout", (*builder).idlePartitions},
	{"idle timeout with a quiet table", (*builder).idleTable},
	{"chain of appends", func(b *builder) {
		readers := []func(string){
			func(from string) { b.globalAggregate(from) },
			func(from string) { b.appendInOrder(b.filter(from)) },
			b.window,
		}
		// The readers take turns, since a few seeds would not draw them all.
		b.chainAppends(b.project(b.events(eventOptions{})), readers[b.round%len(readers)])
	}},
	{"chain of upserts", func(b *builder) {
		b.chainUpserts(b.anyEvents())
	}},
}

// idlePartitions has rows that come only if the watermark leaves out the partitions without new records.
func (b *builder) idlePartitions() {
	b.partitionsGoIdle = true
	if b.oneIn(3) {
		b.appendRows(b.over(b.timedEvents(), "ts", b.rangeFrame()))
	} else {
		b.window(b.timedEvents())
	}
}

// idleTable joins with a table that never changes. It is loaded a batch before the events, since they don't wait for an idle table.
func (b *builder) idleTable() {
	b.partitionsGoIdle = true
	table := b.table(tableOptions{changelog: pick(b, upserts, debezium), versioned: true, firstBatchOnly: true})
	b.appendRows(b.temporalJoin(b.events(eventOptions{watermark: true, skipFirstBatch: true}), table))
}
