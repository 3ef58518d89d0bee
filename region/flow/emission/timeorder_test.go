package emission

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
)

// firstOfEach keeps the first record of each k. The names of its rows go by k, and their values tell the order of their records.
const firstOfEach = `stages: {s: {sources: [{` + disordered + `, where: "side < 2", aggregates: {n: first(v)}}], window: {global: true, every: change}}},
	sources: [{stage: s}], select: {n: n, parity: "k % 2"}, keep_order: [parity]`

func TestATopicGetsRowsInTheOrderOfTheirRecords(t *testing.T) {
	for _, sink := range []string{onceSink, "form: append, corrections: append"} {
		for _, count := range []int{10, 2*batchRows + 10} {
			for _, restarts := range []bool{false, true} {
				b := newDeliveryBench(t, firstOfEach, sink)
				for round := range 2 { // the first batch scans, and the second has marks
					var want []string
					for i := round * count; i < (round+1)*count; i++ {
						b.put("a", int64(1000*round+i/30), 0, 1_000_000-i, i)
						want = append(want, fmt.Sprint(i))
					}
					if restarts {
						b.elect()
					}
					b.pass(int64(1000*round + 500))
					if got := b.take(); !slices.Equal(got, want) {
						t.Fatalf("with %s, %d rows and restart %t, round %d gives %.100s", sink, count, restarts, round, fmt.Sprint(got))
					}
				}
			}
		}
	}
}

func TestABatchHasRowsInTimeOrderWhateverStageHasMadeThem(t *testing.T) {
	const window = `stages: {s: {sources: [{` + disordered + `, where: "side < 2", aggregates: {n: first(v)}}], window: {tumbling: 1s}}}`
	for body, keys := range map[string]int{
		appendOnlyJobs["an inner join"]:                                             1,
		window + `, sources: [{stage: s}], select: {n: "n * 1001"}, keep_order: []`: 20,
	} {
		b := newDeliveryBench(t, strings.Replace(body, "{between:", `{on: "a.v == b.v", between:`, 1), onceSink+", key: [n]")
		for round := range 2 {
			var want []string
			for i := 20 * round; i < 20*round+20; i++ {
				at := int64(1000*round + 10*i)
				b.put("a", at, i%2, -i%keys, i) // either side may be the first
				b.put("a", at+1, 1-i%2, -i%keys, i)
				want = append(want, fmt.Sprint(1001*i))
			}
			b.pass(int64(1000*round + 1000))
			b.want(fmt.Sprint("in round ", round), want...)
		}
	}
}

func TestPairsThatShareARecordComeInTheOrderOfTheirOtherOnes(t *testing.T) {
	for _, join := range []string{"join: {between: [-1h, 1h]}", "join: {type: inner}, window: {global: true}"} {
		for side := range 2 {
			b := newDeliveryBench(t, paired+right+"], keep_order: [], "+join, onceSink)
			if b.generation().Spec.Computed == nil {
				t.Errorf("%s: the pairs are stored", join)
			}
			b.put("a", 1, side, 7, 0)
			for round := range 2 { // the first batch scans, and the second has marks
				var want []string
				for i := 20*round + 1; i <= 20*round+20; i++ {
					b.put("a", int64(10+i/8), 1-side, 7, i)
					want = append(want, fmt.Sprint(i*[]int{1, 1000}[side]))
				}
				b.want(fmt.Sprintf("%s, after side %d, in round %d", join, side, round), want...)
			}
		}
	}
}

func TestTheFirstRecordsOfALastStageComeInTheirOrder(t *testing.T) {
	b := newDeliveryBench(t, appendOnlyJobs["the first"]+", keep_order: []", onceSink)
	for round := range 2 {
		var want []string
		for i := 20 * round; i < 20*round+20; i++ {
			b.put("a", int64(1000*round+i/8), 0, -i, i)
			want = append(want, fmt.Sprint(i))
		}
		b.pass(int64(1000*round + 500))
		b.want(fmt.Sprint("in round ", round), want...)
	}
}

func TestARowWhoseTimeIsCorrectedIsNotAppendedAgain(t *testing.T) {
	b := newDeliveryBench(t, firstOfEach, onceSink)
	b.put("a", 100, 0, 7, 1)
	b.pass(500)
	b.want("of the first record", "1")
	b.put("b", 50, 0, 7, 2)
	b.want("of an earlier one", "2 corrected")
}

func TestFirstRecordsByArrivalWaitOnlyForTheSakeOfTheirOrder(t *testing.T) {
	const file = `{name: v, stages: {s: {sources: [{topic: t, format: json, time: $timestamp, key: [k], aggregates: {n: first(v)}}], window: {global: true}}},
		sources: [{stage: s}], select: {n: n}, emit: {from: every-region, sinks: [{kafka: {topic: out, ` + onceSink + `}}]}%s}`
	for order, want := range map[string]bool{"": false, ", keep_order: [n]": true} {
		p, err := job.LoadJob("v.yaml", fmt.Appendf(nil, file, order))
		if err != nil {
			t.Fatal(err)
		}
		if d := p.DeliveryOf(p.Emit.TopicOutlet()); d.Holds != want || p.NeedsWatermark(p.Emit.TopicOutlet()) {
			t.Errorf("with %q the delivery is %+v", order, d)
		}
	}
}
