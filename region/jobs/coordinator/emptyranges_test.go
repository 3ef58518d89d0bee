package coordinator

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// How far a log was read outlives the workers that read it and the coordinator that heard of it.
func TestHowFarALogWasReadIsKept(t *testing.T) {
	f := newFixture(t)
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
	id := f.apply("")
	stop := f.run()
	f.await("sources", func() bool { return f.sources(id) == 2 })
	log := crdt.Source{Region: "a", Topic: "events", Partition: 1}
	one := f.work("w1", "d")
	ended := drained(one)
	f.await("the assignment", func() bool { return f.c.Status(Task{id, log}).Worker == "w1" })
	one.reports <- &regionv1.WorkerReport{Deployment: "d", Worker: "w1",
		Sources: []*regionv1.SourceReport{{Generation: id[:], Source: crdt.AppendSource(nil, log), Offset: 5, Read: 7}}}
	f.await("the note", func() bool { return len(emptyRanges(f.shards.State(0))) == 1 })
	one.hangUp()
	<-ended
	stop()

	f.run()
	f.await("leading", f.c.Leading)
	two := f.work("w2", "d")
	for a := range two.got {
		for _, j := range a.Jobs {
			for _, s := range j.Sources {
				source, _, err := crdt.CutSource(s.Source)
				if err != nil {
					t.Fatal(err)
				}
				if source == log {
					if s.ReadFrom != 5 || s.ReadTo != 7 {
						t.Errorf("w2 is told that the log holds no record from %d to %d, want 5 to 7", s.ReadFrom, s.ReadTo)
					}
					return
				}
			}
		}
	}
}

func TestEmptyOffsetRangesAreMergedFromWorkersAndStored(t *testing.T) {
	at := func(p int32) crdt.Source { return crdt.Source{Region: "a", Topic: "t", Partition: p} }
	task := func(generation byte, input uint16, p int32) Task {
		s := at(p)
		s.Input = input
		return Task{crdt.GenerationID{generation}, s}
	}
	known := []emptyRange{{at(0), 5, 7}, {at(1), 5, 7}, {at(2), 1, 2}}
	read := map[crdt.Source]bool{at(0): true, at(1): true, at(3): true}
	got := mergeEmptyRanges(known, map[Task]SourceStatus{
		task(1, 0, 0): {Offset: 3, Read: 4},               // it is behind
		task(2, 1, 1): {Offset: 8, Read: 9},               // it has gone on
		task(2, 0, 3): {Offset: 1, Read: 3},               // new
		task(2, 0, 4): {Offset: 1, Read: 3},               // of no live job
		task(1, 0, 3): {Offset: 2, Read: 2},               // no markers
		task(3, 0, 0): {Offset: 8, Read: 9, Copied: true}, // what a copy tells
	}, read)
	want := []emptyRange{{at(0), 5, 7}, {at(1), 8, 9}, {at(3), 1, 3}}
	if !slices.Equal(got, want) {
		t.Fatalf("%v, want %v", got, want)
	}
	f := newFixture(t)
	value := encodeEmptyRanges(want)
	f.propose(&shard.Note{Name: EmptyRangesNote, Value: value})
	if got := emptyRanges(f.shards.State(0)); !slices.Equal(got, want) {
		t.Errorf("stored and read: %v, want %v", got, want)
	}
	value[0]++
	f.propose(&shard.Note{Name: EmptyRangesNote, Revision: 1, Value: value})
	if got := emptyRanges(f.shards.State(0)); got != nil {
		t.Errorf("of a newer version: %v, want nothing", got)
	}
}

// A note has room for so many logs; the rest are done without.
func TestEmptyRangesOfTooManyLogsAreCutToFitTheNote(t *testing.T) {
	var list []emptyRange
	for p := range int32(50_000) {
		list = append(list, emptyRange{crdt.Source{Region: "a", Topic: "a-topic-with-a-long-name", Partition: p}, 1 << 40, 1<<40 + 1})
	}
	f := newFixture(t)
	if res := f.propose(&shard.Note{Name: EmptyRangesNote, Value: encodeEmptyRanges(list)}); res.Code != shard.Applied {
		t.Fatalf("%+v", res)
	}
	if n := len(emptyRanges(f.shards.State(0))); n == 0 || n >= len(list) {
		t.Errorf("%d of %d were kept", n, len(list))
	}
}

// How far logs go is told without anybody who reads them, and what lies behind a last record counts as read.
func TestLogEndsAreReportedWithoutAReader(t *testing.T) {
	f := newFixture(t)
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
	id := f.apply("")
	f.run()
	f.await("sources", func() bool { return f.sources(id) == 2 })
	log := func(p int32) crdt.Source { return crdt.Source{Region: "a", Topic: "events", Partition: p} }
	f.propose(&shard.Note{Name: EmptyRangesNote, Value: encodeEmptyRanges([]emptyRange{{log(1), 150, 201}})})
	got := f.c.Reaches(t.Context())
	if len(got) != 2 || got[log(0)].End != 200 || got[log(1)].End != 201 {
		t.Fatalf("%+v", got)
	}
	for _, x := range []struct {
		partition  int32
		from, read int64
	}{{0, 150, 150}, {1, 149, 149}, {1, 150, 201}, {1, 160, 201}, {1, 300, 300}} {
		if read := got[log(x.partition)].Read(x.from); read != x.read {
			t.Errorf("partition %d is read up to %d from %d on, not %d", x.partition, read, x.from, x.read)
		}
	}
}
