package sustain

import (
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"

	"github.com/watershed-db/watershed/bench/internal/script"
)

// Event time follows the number of the round, so all engines get the same events at every rate. It runs fast through the hour of
// history that is preloaded, and slowly while events are timed: Watershed takes a watermark that outruns the clock for a backlog.
const (
	historyMillis = 10_000
	liveMillis    = 2 // the least that moves the watermark past the previous round
	laggingRounds = 2 // the least by which a watermark leaves each key an event that waits
	hourMillis    = 3_600_000
	hour          = hourMillis / historyMillis // in rounds of the history

	// earlyRounds come before the history, and are timed with nearly empty windows. They expire in as many rounds after it.
	earlyRounds = untimedBatches + timedBatches + 1
	// firstMillis is in the year 2000, so that no run reaches the present, and just after a window's end, so that a round closes it.
	firstMillis = 946_684_800_000 + liveMillis
)

// event is the event n of a job. Its amount is the number of its round.
type event struct {
	job           *Job
	n, round, key int
	// committed is the time of a database's change, in ms. It is that of the clock, since a consistent job waits for later commits.
	committed int
}

// event returns the event n. A large job is preloaded in the order of its ids, like the snapshot of a table, which spares the store
// most compactions. Its later rounds are shuffled instead, by an odd prime that keeps each key in its partition.
func (j *Job) event(n int) event {
	const shuffle = 2_654_435_761
	e := event{job: j, n: n, round: n / j.keys, key: n % j.keys}
	if j.Large && e.round > 0 {
		e.key = e.key * shuffle % j.keys
	}
	return e
}

// millis returns the event time.
func (e event) millis() int {
	switch {
	case e.job.races:
		return firstMillis + e.round*historyMillis
	case e.round < earlyRounds || e.job.rounds != hour:
		return firstMillis + e.round*liveMillis
	case e.round < hour:
		return firstMillis + e.round*historyMillis
	default:
		return firstMillis + hourMillis + (e.round-hour)*liveMillis
	}
}

// firstOfHour returns the first round that is at most an hour before the event.
func (e event) firstOfHour() int {
	since := e.millis() - hourMillis
	return sort.Search(e.round, func(round int) bool { return event{job: e.job, round: round}.millis() >= since })
}

// scatter maps numbers to distinct ids, so that consecutive events don't meet neighboring entries of a sorted store.
func scatter(n int) int { return int(uint64(n) * 0x9e3779b97f4a7c15 % (1 << 48)) }

// sumSince returns the sum of the key's amounts from a round until this event.
func (e event) sumSince(round int) int {
	first := max(0, round)
	return (first + e.round) * (e.round - first + 1) / 2
}

// visitors returns how many distinct visitors the key has had. The keys take turns at getting a new one.
func (e event) visitors() int {
	seen, preloaded := e.round+1, e.job.rounds
	if seen <= preloaded {
		return seen
	}
	return preloaded + (seen-preloaded+e.key%e.job.newEvery)/e.job.newEvery
}

func (e event) visitor() int {
	index := e.visitors() - 1
	if e.round > 0 && e.earlier(1).visitors() == e.visitors() {
		index = e.round % e.job.rounds
	}
	return scatter(index*e.job.keys + e.key)
}

// earlier returns the event of the same key so many rounds before.
func (e event) earlier(rounds int) event {
	if rounds == e.round {
		return e.job.event(e.key)
	}
	return e.job.event(e.n - rounds*e.job.keys)
}

// paid returns the event whose order this one pays: a random one of the last hour.
func (e event) paid() event { return e.earlier((scatter(e.n) >> 16) % (e.round - e.firstOfHour() + 1)) }

// id returns the id of a table's row. Those of a large job are in order.
func (j *Job) id(number int) int {
	if j.Large {
		return number
	}
	return scatter(number)
}

func (e event) account() int { return e.job.id(e.key) }

func (e event) customer() int { return e.job.id(e.account()) }

func (e event) city() int { return e.key % 997 }

// table is a source of the jobs.
type table struct {
	name, columns, format string
	// constant says that only the first round has records.
	constant bool
	// append appends the value of an event's record. It avoids fmt, which would take CPU time from the engine.
	append func(b []byte, e event) []byte
}

var (
	purchases = table{
		name: "purchases", columns: "n BIGINT, card BIGINT, amount BIGINT, " + script.EventTime, format: "json",
		append: func(b []byte, e event) []byte {
			return appendObject(b, field{"n", e.n}, field{"card", scatter(e.key)}, field{"amount", e.round}, field{"ms", e.millis()})
		},
	}
	laggingPurchases = table{
		name: purchases.name, format: purchases.format, append: purchases.append,
		columns: "n BIGINT, card BIGINT, amount BIGINT, " + script.EventTimeWithin(laggingRounds*liveMillis),
	}
	visits = table{
		name: "visits", columns: "n BIGINT, page BIGINT, visitor BIGINT", format: "json",
		append: func(b []byte, e event) []byte {
			return appendObject(b, field{"n", e.n}, field{"page", scatter(e.key)}, field{"visitor", e.visitor()})
		},
	}
	orders = table{
		name: "orders", columns: "id BIGINT, amount BIGINT, " + script.EventTime, format: "json",
		append: func(b []byte, e event) []byte {
			return appendObject(b, field{"id", scatter(e.n)}, field{"amount", e.round}, field{"ms", e.millis()})
		},
	}
	payments = table{
		name: "payments", columns: "n BIGINT, id BIGINT, " + script.EventTime, format: "json",
		append: func(b []byte, e event) []byte {
			return appendObject(b, field{"n", e.n}, field{"id", scatter(e.paid().n)}, field{"ms", e.millis()})
		},
	}
	customers = table{
		name: "customers", columns: "id BIGINT, city BIGINT, address STRING, PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		constant: true,
		append:   func(b []byte, e event) []byte { return appendChange(b, e, appendCustomer) },
	}
	profiles = table{
		name: "profiles", columns: "id BIGINT, city BIGINT, profile STRING, PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		constant: true,
		append:   func(b []byte, e event) []byte { return appendChange(b, e, appendProfile) },
	}
	accounts = table{
		name: "accounts", columns: "id BIGINT, customer BIGINT, n BIGINT, PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		append: func(b []byte, e event) []byte { return appendChange(b, e, appendAccount) },
	}
)

func appendAccount(b []byte, e event) []byte {
	return appendObject(b, field{"id", e.account()}, field{"customer", e.customer()}, field{"n", e.n})
}

func appendCustomer(b []byte, e event) []byte {
	const words = 10
	b = append(b, `{"address":"`...)
	for i := range words {
		b = append(strconv.AppendInt(b, int64(scatter(e.key*words+i)), 36), ' ')
	}
	b = appendFields(append(b, `",`...), field{"id", e.customer()}, field{"city", e.city()})
	return append(b, '}')
}

// appendProfile appends a wide row. Its text is random, so that a store can hardly compress it.
func appendProfile(b []byte, e event) []byte {
	const letters, otherFields = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_", 128
	b = append(slices.Grow(b, profileBytes+otherFields), `{"profile":"`...)
	random := rand.NewPCG(uint64(e.key), 0)
	for range profileBytes / 8 {
		bits := random.Uint64()
		for range 8 {
			b, bits = append(b, letters[bits%64]), bits>>8
		}
	}
	b = appendFields(append(b, `",`...), field{"id", e.customer()}, field{"city", e.city()})
	return append(b, '}')
}

// appendChange appends Debezium's envelope. The first round inserts a row, and the others update it.
func appendChange(b []byte, e event, appendRow func([]byte, event) []byte) []byte {
	if e.round == 0 {
		b = append(b, `{"op":"c","before":null`...)
	} else {
		b = appendRow(append(b, `{"op":"u","before":`...), e.earlier(1))
	}
	b = appendRow(append(b, `,"after":`...), e)
	b = appendObject(append(b, `,"source":`...), field{"ts_ms", e.committed})
	return append(b, '}')
}

type field struct {
	name  string
	value int
}

func appendObject(b []byte, fields ...field) []byte {
	return append(appendFields(append(b, '{'), fields...), '}')
}

func appendFields(b []byte, fields ...field) []byte {
	for i, f := range fields {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '"')
		b = append(b, f.name...)
		b = append(b, `":`...)
		b = strconv.AppendInt(b, int64(f.value), 10)
	}
	return b
}
