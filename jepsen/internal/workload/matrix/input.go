package matrix

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

const (
	topic           = "matrix-transfers"
	firstPartitions = 2
	accountsPerLane = 3
	branches        = 3
	// askedWithin bounds the time in which brokers and regions tell the ends of their logs. Wrong clocks may reorder what is sent meanwhile.
	askedWithin = 400 * time.Millisecond
	// past is how far back the events reach that are written at once. So final rows come from the start, and a new version has a past.
	past = delay + 2*reach
	// grain divides all event times, in ms, and no bound of a window. So no two events are exactly such a bound apart.
	grain = 3
)

// input is the topic of transfers. Its partitions in all regions are numbered as lanes, including those that a step will add.
type input struct {
	*stream.Topic
	stage  *stage.Stage
	lanes  []oracle.Source
	random *rand.Rand

	last   transfer       // that was no retry
	times  map[int64]bool // no two events have the same
	newest int64
}

func newInput(ctx context.Context, s *stage.Stage) (in *input, err error) {
	in = &input{stage: s, random: s.Random(topic), times: map[int64]bool{}}
	partitions := firstPartitions
	if hasStep(s.Schedule, addPartition) {
		partitions++
	}
	for _, r := range s.Cluster.LogRegions() {
		for p := range partitions {
			in.lanes = append(in.lanes, oracle.Source{Region: r.Name, Partition: p})
		}
	}
	in.Topic, err = stream.NewTopic(ctx, s, topic, firstPartitions)
	return in, err
}

// draw returns a transfer without an id. Those of one payer stay in one lane, so that it has a last one.
func (in *input) draw(lane int, at time.Time) transfer {
	t := transfer{Lane: lane, Payer: int64(lane*accountsPerLane + in.random.IntN(accountsPerLane)), Payee: in.random.Int64N(int64(len(in.lanes) * accountsPerLane)),
		Amount: 1 + in.random.Int64N(1000), Millis: at.UnixMilli() / grain * grain, Sent: in.stage.Journal.Now()}
	for in.times[t.Millis] {
		t.Millis += grain
	}
	t.Branch, in.times[t.Millis], in.newest = t.Payee%branches, true, max(in.newest, t.Millis)
	return t
}

// next returns a new transfer, or a retry of the last one. The event times are out of order, so either of the two may be the earlier one.
func (in *input) next(lane int, now time.Time) transfer {
	t := in.draw(lane, now.Add(-time.Duration(in.random.Int64N(int64(time.Second)))))
	if in.last.ID > 0 && in.random.IntN(5) == 0 {
		t.ID, t.Amount = in.last.ID, in.last.Amount
		return t
	}
	t.ID = in.last.ID + 1
	in.last = t
	return t
}

// value returns the record of a transfer, which is also a change of its payer's row in a table.
func (t transfer) value() []byte {
	text, _ := json.Marshal(struct { // it has only numbers
		transfer
		Time  int64    `json:"ts"`
		Op    string   `json:"op"`
		After transfer `json:"after"`
	}{t, t.Millis, "u", t})
	return text
}

// pause returns the time until the next transfers.
func (in *input) pause() time.Duration {
	mean := time.Second / time.Duration(in.stage.Schedule.Size.Rate*len(in.stage.Cluster.LogRegions()))
	return time.Duration(in.random.Int64N(int64(3 * mean)))
}

// write writes a transfer that has happened some time ago to one lane, or to two at once. It leaves out the lane that is quiet, if any.
func (in *input) write(ago time.Duration, quiet int) {
	for _, lane := range in.random.Perm(len(in.lanes))[:1+in.random.IntN(2)] {
		if to := in.lanes[lane]; to.Partition < in.Partitions() && lane != quiet {
			told := time.Now().Add(in.stage.Ahead(to.Region))
			in.Produce(to.Region, to.Partition, in.next(lane, told.Add(-ago)).value(), told)
		}
	}
}

// run writes transfers until ctx ends. Now and then a lane is quiet for seconds.
func (in *input) run(ctx context.Context) {
	const noLane = -1
	for ago := past; ago > 0; ago -= in.pause() {
		in.write(ago, noLane)
	}
	quiet, until := noLane, time.Now().Add(-time.Duration(in.random.Int64N(int64(5*time.Second))))
	for clock.Sleep(ctx, in.pause()) {
		switch now := time.Now(); {
		case now.After(until.Add(5 * time.Second)):
			quiet, until = in.random.IntN(len(in.lanes)), now.Add(time.Duration(in.random.Int64N(int64(4*time.Second))))
		case now.After(until):
			quiet = noLane
		}
		in.write(0, quiet)
	}
}

// end returns all transfers. With closes, its last records are from the future, and make all rows final. It fails as
// stream.Topic.EndWith does.
func (in *input) end(ctx context.Context, closes bool) (l logs, ok bool) {
	at := time.Now()
	if closes {
		clock.Sleep(ctx, askedWithin) // so that their timestamps can reorder nothing
		for _, f := range in.stage.Journal.Faults() {
			if f.Name == addRegion { // no watermark waits for a region that is yet to join
				clock.Sleep(ctx, f.End+delay-in.stage.Journal.Now())
			}
		}
		at = time.UnixMilli(in.newest).Add(delay + 2*span)
	}
	last := map[oracle.Source][]byte{}
	for lane, source := range in.lanes {
		last[source] = in.draw(lane, at).value()
	}
	if !in.EndWith(ctx, func(region string, partition int) []byte {
		return last[oracle.Source{Region: region, Partition: partition}]
	}, at) {
		return nil, false
	}
	_ = in.stage.Keep(topic+".txt", []byte(strings.Join(lists.Map(in.Records(), stream.Record.String), "\n")+"\n")) // a verdict stands without it
	l, err := readLogs(in.Records(), len(in.lanes), hasStep(in.stage.Schedule, clockStep, "clock-drift", fastProducers))
	if err != nil {
		in.stage.Verdicts.Undecided(verdict.Cuts, err.Error())
	}
	return l, err == nil
}

// readLogs sorts records into lanes. skewed says that some clock was wrong.
func readLogs(records []stream.Record, lanes int, skewed bool) (logs, error) {
	l, happened := make(logs, lanes), make([]int64, lanes)
	for _, r := range records {
		var t transfer
		if err := json.Unmarshal(r.Value, &t); err != nil {
			return nil, fmt.Errorf("record %s is no transfer: %w", r, err)
		}
		if t.Millis <= happened[t.Lane]-delay.Milliseconds() { // a producer may write again after a broker's crash
			return nil, fmt.Errorf("record %s is behind the watermark of its partition", r)
		}
		t.known, happened[t.Lane] = r.Arrived, max(happened[t.Lane], t.Millis)
		if skewed {
			t.known += askedWithin
		}
		l[t.Lane] = append(l[t.Lane], t)
	}
	return l, nil
}

// topics passes what the steps do to the topic of transfers on to the topics of a capture, if there is one. It is a stage.Input.
type topics struct {
	*stream.Topic
	capture *capture
}

// Trim implements stage.Input.
func (t topics) Trim(ctx context.Context, region string, partition int, below int64) error {
	if t.capture != nil {
		t.capture.trim(ctx)
	}
	return t.Topic.Trim(ctx, region, partition, below)
}

// AddPartition implements stage.Input. The views count the records of only one more.
func (t topics) AddPartition(ctx context.Context) error {
	if t.Partitions() > firstPartitions {
		return fmt.Errorf("%s has got its partition: %w", topic, errors.ErrUnsupported)
	}
	if t.capture != nil {
		t.capture.addPartition(ctx)
	}
	return t.Topic.AddPartition(ctx)
}
