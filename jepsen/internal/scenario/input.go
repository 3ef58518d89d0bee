package scenario

import (
	"encoding/json"
	"slices"
	"time"
)

const (
	// batchSeconds is the event time that a batch spans, and the greatest delay of a watermark.
	batchSeconds = 30
	// closingSecond is the event time of the last batch. It lies beyond every window and every outer join of the others.
	closingSecond = 900
	// millisecondStep keeps the fractions of all event times apart, and away from whole seconds. So no watermark equals an event time or a
	// window's end, where the engines may differ by a millisecond.
	millisecondStep = 3
)

var (
	firstEventTime = time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)
	tableKeys      = []string{"a", "b", "c", "d", "e", "f"}
	eventKeys      = tableKeys[:4]
)

// arrival is the place of one record in the input.
type arrival struct {
	batch     int
	partition int
	second    int // it rises within a topic; the record's event time is less than its watermark's delay before it
}

// arrivals draws the places of a topic's records.
func (b *builder) arrivals(partitions int) []arrival {
	if b.partitionsGoIdle {
		return b.arrivalsInTurns(partitions)
	}
	var arrivals []arrival
	for batch, choices := range b.activity(partitions) {
		for _, second := range b.secondsOf(batch) {
			arrivals = append(arrivals, arrival{batch, pick(b, choices...), second})
		}
	}
	for partition := range partitions {
		arrivals = append(arrivals, arrival{Batches - 1, partition, closingSecond})
	}
	return arrivals
}

// arrivalsInTurns gives each batch to one partition. With an idle timeout, two partitions that wake up together race, and the records of
// the slower one are late.
func (b *builder) arrivalsInTurns(partitions int) []arrival {
	var arrivals []arrival
	for batch := range Batches - 1 {
		partition := b.random.IntN(partitions)
		for _, second := range b.secondsOf(batch) {
			arrivals = append(arrivals, arrival{batch, partition, second})
		}
	}
	return append(arrivals, arrival{Batches - 1, b.random.IntN(partitions), closingSecond})
}

// activity makes each partition busy, sparse or quiet. For each batch but the last, it lists a partition once for each share of the records.
func (b *builder) activity(partitions int) [Batches - 1][]int {
	const busy, sparse = 5, 1
	var shares [Batches - 1][]int
	alwaysBusy := b.random.IntN(partitions)
	for partition := range partitions {
		weight := pick(b, busy, busy, sparse, 0)
		if partition == alwaysBusy {
			weight = busy
		}
		for batch := range shares {
			shares[batch] = append(shares[batch], slices.Repeat([]int{partition}, weight)...)
		}
		if weight == 0 { // a quiet partition wakes up for one batch
			batch := b.random.IntN(len(shares))
			shares[batch] = append(shares[batch], slices.Repeat([]int{partition}, busy)...)
		}
	}
	return shares
}

// secondsOf draws distinct seconds of a batch, in ascending order.
func (b *builder) secondsOf(batch int) []int {
	seconds := b.random.Perm(batchSeconds)[:5+b.random.IntN(5)]
	slices.Sort(seconds)
	for i := range seconds {
		seconds[i] += batch * batchSeconds
	}
	return seconds
}

// disordered returns a second that may be before that of the arrival, but is after the watermark.
func (b *builder) disordered(a arrival, delaySeconds int) int {
	if a.second == closingSecond || b.oneIn(2) {
		return a.second
	}
	return a.second - b.random.IntN(delaySeconds)
}

// eventTime returns a time within a second, with a fraction that no other has.
func (b *builder) eventTime(second int) time.Time {
	fraction := (b.milliseconds[0] + 1) * millisecondStep
	b.milliseconds = b.milliseconds[1:]
	return firstEventTime.Add(time.Duration(second)*time.Second + time.Duration(fraction)*time.Millisecond)
}

// keyIn draws one of the keys that belong to a partition.
func (b *builder) keyIn(keys []string, partition, partitions int) string {
	var own []string
	for i := partition; i < len(keys); i += partitions {
		own = append(own, keys[i])
	}
	return pick(b, own...)
}

func (b *builder) addRecord(batch int, record Record) {
	b.scenario.Batches[batch] = append(b.scenario.Batches[batch], record)
}

// object is a JSON object.
type object map[string]any

func (o object) String() string {
	text, err := json.Marshal(o)
	if err != nil {
		panic(err) // it holds only numbers, texts, lists and objects
	}
	return string(text)
}

func sqlTimestamp(t time.Time) string {
	return t.Format("2006-01-02 15:04:05.000")
}
