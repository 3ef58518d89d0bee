package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/nexmark"
)

const (
	// ridesQuery is the tumbling job that is compared beside NEXMark, and its topic.
	ridesQuery = "rides"
	// eventRate is the events in a second of event time: NEXMark's default.
	eventRate = 10_000
)

// events are the input of a comparison.
type events interface {
	// Next returns one in the order of time, and Markers one for each topic that closes all windows.
	Next() nexmark.Event
	Markers() []nexmark.Event
}

// eventsOf returns the events of the topics that a query reads.
func eventsOf(q nexmark.Query) events {
	if q.Name == ridesQuery {
		return &rideEvents{rides: newRides(1, 10_000, false)}
	}
	return &auctionEvents{Generator: nexmark.NewGenerator(1, time.Now().Add(-24*time.Hour).UnixMilli(), eventRate), topics: q.Topics()}
}

// auctionEvents are NEXMark's events of some topics, after the rows of its table.
type auctionEvents struct {
	*nexmark.Generator
	topics []string
	labels int64
}

func (a *auctionEvents) Next() nexmark.Event {
	if a.labels < nexmark.Labels && slices.Contains(a.topics, nexmark.Label) {
		a.labels++
		return a.Relabel(a.labels - 1)
	}
	for {
		if !slices.Contains(a.topics, nexmark.Bid) {
			a.SkipBids()
		}
		if e := a.Generator.Next(); slices.Contains(a.topics, e.Topic) {
			return e
		}
	}
}

func (a *auctionEvents) Markers() []nexmark.Event {
	return slices.DeleteFunc(a.Generator.Markers(), func(e nexmark.Event) bool { return !slices.Contains(a.topics, e.Topic) })
}

// rideEvents are rides at eventRate.
type rideEvents struct {
	*rides
	skipped int64 // ms
}

func (r *rideEvents) Next() nexmark.Event {
	value := r.append(make([]byte, 0, 256), firstEvent+r.skipped+r.n*1000/eventRate)
	return nexmark.Event{Topic: ridesQuery, ID: r.n, Time: time.Now().UnixMilli(), Value: value[:len(value)-1]}
}

func (r *rideEvents) Markers() []nexmark.Event {
	r.skipped += time.Minute.Milliseconds()
	return []nexmark.Event{r.Next()}
}

// nextRound returns so many records, and then the markers for every partition.
func nextRound(from events, count int) []kgo.Record {
	records := make([]kgo.Record, 0, count+partitions*len(nexmark.Topics))
	add := func(e nexmark.Event, partition uint64) {
		records = append(records, kgo.Record{Topic: e.Topic, Partition: int32(partition), Value: e.Value, Timestamp: time.UnixMilli(e.Time)})
	}
	for range count {
		e := from.Next()
		add(e, uint64(e.ID)*0x9e3779b97f4a7c15>>32%partitions) // hot ids are multiples of 100
	}
	for _, e := range from.Markers() {
		value := e.Value
		for p := range uint64(partitions) {
			// Equal bids would tie in the ranking of q18, and the order of arrival would decide in Flink.
			e.Value = bytes.Replace(value, []byte(`"price":`), fmt.Append(nil, `"price":`, p+1), 1)
			e.Value = bytes.Replace(e.Value, []byte(`"bidder":-`), fmt.Append(nil, `"bidder":-`, p+1), 1)
			add(e, p)
		}
	}
	return records
}

// produceRound writes records to their topics, each with a prefix.
func produceRound(ctx context.Context, k *kgo.Client, records []kgo.Record, prefix string) error {
	var failed kgo.FirstErrPromise
	for _, record := range records {
		record.Topic = prefix + record.Topic
		k.Produce(ctx, &record, failed.Promise())
	}
	if err := k.Flush(ctx); err != nil {
		return err // Err would wait for records that a dead broker never answers
	}
	return failed.Err()
}

// writeNexmark writes NEXMark's events to a file for each topic.
func writeNexmark(_ context.Context, args []string) error {
	f := flags("nexmark")
	count := f.Int("events", 1_000_000, "how many, beside the rows of the table")
	out := f.String("out", ".", "the folder for person.jsonl, auction.jsonl, bid.jsonl and label.jsonl")
	_ = f.Parse(args) // exits by itself
	writers := map[string]*bufio.Writer{}
	for _, topic := range nexmark.Topics {
		file, err := os.Create(filepath.Join(*out, topic+".jsonl"))
		if err != nil {
			return err
		}
		defer file.Close() // Flush reports what went wrong
		writers[topic] = bufio.NewWriter(file)
	}
	from := &auctionEvents{Generator: nexmark.NewGenerator(1, firstEvent, eventRate), topics: nexmark.Topics}
	for range nexmark.Labels + *count {
		e := from.Next()
		fmt.Fprintf(writers[e.Topic], "%s\n", e.Value)
	}
	var err error
	for _, w := range writers {
		err = errors.Join(err, w.Flush())
	}
	return err
}
