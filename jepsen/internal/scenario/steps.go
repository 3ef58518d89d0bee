package scenario

import "fmt"

// The steps of this file each declare a view with rowColumns, and return its name.

func (b *builder) filter(from string) string {
	return b.view("SELECT id, k, v, ts FROM %s WHERE %s", from, pick(b, "v > 1", "k <> 'c'", "MOD(id, 3) <> 0", "v < 4 OR k = 'a'"))
}

func (b *builder) project(from string) string {
	return b.view("SELECT id, k, %s AS v, ts FROM %s", pick(b, "v + 1", "5 - v", "CASE WHEN k = 'a' THEN v * 2 ELSE v END"), from)
}

// sometimesStateless may put a filter or a projection after a relation.
func (b *builder) sometimesStateless(from string) string {
	switch b.random.IntN(5) {
	case 0:
		return b.filter(from)
	case 1:
		return b.project(from)
	}
	return from
}

// timedEvents returns a relation over a new input with a watermark.
func (b *builder) timedEvents() string {
	return b.sometimesStateless(b.events(eventOptions{watermark: true}))
}

// anyEvents returns a relation over a new input, for a query that needs no watermark.
func (b *builder) anyEvents() string {
	return b.sometimesStateless(b.events(eventOptions{watermark: b.oneIn(2)}))
}

func (b *builder) unnest(from string) string {
	return b.view("SELECT id, k, part AS v, ts FROM %s CROSS JOIN UNNEST(parts) AS p (part)", from)
}

func (b *builder) unnestTwice(from string) string {
	const items = "CROSS JOIN UNNEST(items) AS i (sku, amounts)"
	return b.view("SELECT id, sku AS k, amount AS v, ts FROM %s %s CROSS JOIN UNNEST(%s) AS a (amount)", from, items, pick(b, "i.amounts", "parts"))
}

func (b *builder) unionAll(first, second string) string {
	return b.view("SELECT id, k, v, ts FROM %s UNION ALL SELECT id, k, v, ts FROM %s", first, second)
}

// intervalJoin joins two new inputs. The column v has the id of the second one's event, and upper is how much later that may be.
func (b *builder) intervalJoin(joinType, upper string) string {
	left, right := b.timedEvents(), b.timedEvents()
	lower := pick(b, "l.ts", "l.ts - "+seconds(4), "l.ts - "+seconds(15))
	columns := "l.id, l.k, r.id AS v, l.ts"
	if joinType == "RIGHT" || joinType == "FULL" {
		columns = "l.id, COALESCE(l.k, r.k) AS k, r.id AS v, COALESCE(l.ts, r.ts) AS ts"
	}
	return b.view("SELECT %s FROM %s l %s JOIN %s r ON l.k = r.k AND r.ts BETWEEN %s AND l.ts + %s", columns, left, joinType, right, lower, upper)
}

func (b *builder) shortInterval() string {
	return seconds(pick(b, 5, 12, 40))
}

func (b *builder) temporalJoin(events, table string) string {
	return b.view("SELECT e.id, e.k, t.w AS v, e.ts FROM %s e %s JOIN %s FOR SYSTEM_TIME AS OF e.ts AS t ON e.k = t.k",
		events, pick(b, "INNER", "LEFT"), table)
}

// lookup joins a new input with a new versioned table.
func (b *builder) lookup(log changelog) string {
	return b.temporalJoin(b.timedEvents(), b.table(tableOptions{changelog: log, versioned: true}))
}

func (b *builder) over(from, order, frame string) string {
	return b.view("SELECT id, k, %s OVER (PARTITION BY k ORDER BY %s %s AND CURRENT ROW) AS v, ts FROM %s",
		pick(b, "SUM(v)", "SUM(v)", "COUNT(v)", "MAX(v)"), order, frame, from)
}

func (b *builder) rangeFrame() string {
	return fmt.Sprintf("RANGE BETWEEN %s PRECEDING", b.shortInterval())
}

func (b *builder) rowsFrame() string {
	return fmt.Sprintf("ROWS BETWEEN %d PRECEDING", pick(b, 1, 3))
}

func (b *builder) unboundedFrame() string {
	return pick(b, "RANGE", "ROWS") + " BETWEEN UNBOUNDED PRECEDING"
}

func (b *builder) keepFirst(from, order string) string {
	return b.view("SELECT id, k, v, ts FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k, v ORDER BY %s) AS place FROM %s) WHERE place = 1", order, from)
}
