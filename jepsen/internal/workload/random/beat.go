package random

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// A beat is an event that every job turns into a row: it passes each filter, has a partner in each join, and leads each ranking. Each
// region writes one in each unit. Its key is its own and has its number, so a sink's rows tell how far behind they are.

// beatPrefix sorts after all other keys.
const beatPrefix = "t"

var beatKey = regexp.MustCompile(`"k":"(` + beatPrefix + `(\d{6})-[a-z]{2})"`)

const (
	// continueWithin is how soon the guarantee has rows continue when a region dies or stalls.
	continueWithin = 10 * time.Second
	// watermarkUnits is how long a beat waits for the watermark without any fault: two for its window or join, one for the watermark's
	// delay, and one for the next record of each partition.
	watermarkUnits = 4
)

func (in *inputs) beatAt(t time.Time) int { return int(t.Sub(in.origin) / in.unit) }

func (in *inputs) writeBeat(region string, now time.Time) {
	const aboveExcluded = 10_000
	in.lastID++
	if in.lastID%7 == 0 { // a filter drops those
		in.lastID++
	}
	number := in.beatAt(now)
	key, value := fmt.Sprintf("%s%06d-%.2s", beatPrefix, number, region), aboveExcluded+number
	in.write(prices, region, 0, change(keptTable, event(0, key, value, now), now))
	in.write(events, region, number%in.stage.Schedule.Size.Partitions, event(in.lastID, key, value, now))
	in.lastID++
	in.write(others, region, 0, event(in.lastID, key, value+1, now)) // no duplicate of the event
}

// beatOf returns the beat in a record or row in JSON, or "" and 0.
func beatOf(text []byte) (key string, number int) {
	match := beatKey.FindSubmatch(text)
	if match == nil {
		return "", 0
	}
	number, _ = strconv.Atoi(string(match[2])) // it is digits
	return string(match[1]), number
}

// beatsIn returns the keys of some regions' beats that each of some inputs has exactly once.
func (in *inputs) beatsIn(inputs, regions []string) []string {
	var once map[string]int
	for _, input := range inputs {
		counts := map[string]int{}
		for _, r := range in.topics[input].Records() {
			if key, _ := beatOf(r.Value); key != "" && slices.Contains(regions, r.Region) {
				counts[key]++
			}
		}
		if once == nil {
			once = counts
		}
		maps.DeleteFunc(once, func(key string, _ int) bool { return counts[key] != 1 })
	}
	return lists.SortedKeys(once)
}

// judgeBeats checks that each beat counts exactly once in a job's rows. Unlike `watershed run`, it shares no code with the nodes.
func (s *spec) judgeBeats(beats []string, rows []row) error {
	counts := map[string]int{}
	for _, r := range rows {
		counts[r.column(keyColumn)] += max(r.count(), 1)
	}
	for _, key := range beats {
		if counts[key] != s.fanOut && !s.ranked && !(s.ttl && counts[key] == 0) {
			return fmt.Errorf("the event %s counts %d times instead of %d", key, counts[key], s.fanOut)
		}
	}
	return nil
}

// continues reports whether the job's rows are promised to continue without a region.
func (s *spec) continues() bool {
	switch {
	case s.writer != nil && !s.writer.continues():
		return false
	case s.regional, s.partial:
		return true
	case s.form == appends:
		return !s.timed
	}
	return s.partialByDefault
}

// probeBeats bounds the delay of each of the job's sinks.
func (j *job) probeBeats() {
	if j.shared {
		j.probeSink("its folder", journal.Terms{Owner: true}, j.newestInFolder())
	}
	var all []func(context.Context) int
	for _, r := range j.stage.Cluster.LogRegions() {
		newest := j.newestInTopic(r.Name)
		all = append(all, newest)
		if !j.fromOwner {
			j.probeSink(r.Name, journal.Terms{Region: r.Name}, newest)
		}
	}
	if j.fromOwner {
		j.probeSink("the owner's topic", journal.Terms{Owner: true}, func(ctx context.Context) (number int) {
			for _, newest := range all {
				number = max(number, newest(ctx))
			}
			return number
		})
	}
}

// probeSink waits for each beat in a sink. newest returns the number of the last one there.
func (j *job) probeSink(place string, terms journal.Terms, newest func(context.Context) int) {
	p := probe{series: fmt.Sprintf("rows of %s in %s", j.name, place), region: terms.Region, every: time.Second / 2}
	terms.Within, terms.Firm = continueWithin, true
	if !j.continues() { // it waits for all regions, and for producers that have left one
		terms = journal.Terms{Within: continueWithin + j.idleAfter()}
	}
	wait := 0
	if j.timed || (j.writer != nil && j.writer.timed) {
		wait = watermarkUnits
	}
	held := false
	p.hasReached = func(ctx context.Context, pulse time.Time) bool {
		// A region that is cut off does not learn that the job was resumed or switched.
		held = j.isHeld() || (held && !j.stage.Journal.IsPromised(journal.Terms{}))
		noInput := j.regional && j.stage.Diverted(p.region)
		return held || noInput || newest(ctx) >= j.workload.inputs.beatAt(pulse)-wait
	}
	j.workload.addProbe(p, terms)
}

func (j *job) newestInTopic(region string) func(context.Context) int {
	var topic *stream.Topic
	var seen, newest int
	return func(context.Context) int {
		if now := j.sinkTopics()[region]; now != topic { // it was recreated
			topic, seen = now, 0
		}
		for records := topic.Records(); seen < len(records); seen++ {
			_, number := beatOf(records[seen].Value)
			newest = max(newest, number)
		}
		return newest
	}
}

func (j *job) newestInFolder() func(context.Context) int {
	var seen, newest int
	return func(ctx context.Context) int {
		contents, _ := j.folder.Read(ctx) // the final check reports a folder that can't be read
		for ; seen < len(contents.Versions); seen++ {
			_, number := beatOf([]byte(contents.Versions[seen].Text))
			newest = max(newest, number)
		}
		return newest
	}
}
