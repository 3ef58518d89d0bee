package random

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// This file judges the order in topics of appends, as docs/reference/flat.md promises it. A row may follow a later one if its record was
// behind the watermark, or if a repair has written it. No record tells either, so the inputs and the journal must rule both out.

// orderFormat is the shard format from which every plan keeps the order of a key's rows.
const orderFormat = 19

// step is what a relation does to its events, besides filtering and uniting them.
type step uint8

const (
	noStep step = iota
	leftLookupStep
	innerLookupStep
	overStep
	firstStep
	joinStep
)

// drawOrder draws what the order of an append topic depends on. It has its own numbers, so recorded schedules keep their queries.
func (s *spec) drawOrder(r *rand.Rand) {
	if s.form != appends || s.joinTTL {
		return
	}
	s.keyed = r.IntN(3) > 0
	switch {
	case r.IntN(2) == 0:
	case s.windowed && !strings.Contains(s.query, "SESSION("): // queries would show other bounds than the topic
		s.query = "SELECT * FROM (" + s.query + ") WHERE window_end > window_start"
	case !s.windowed && !s.stateless:
		s.query += " WHERE v > 0" // all rows pass, in a stage of their own
	}
}

// keepsSourceOrder reports whether the rows of each input partition keep their order, whatever their times and keys are.
func (s *spec) keepsSourceOrder() bool { return s.form == appends && s.stateless && !s.shared }

// keepsKeyOrder reports whether the rows with one k are in time order. Without a key for the topic, that needs a query that goes by k.
func (s *spec) keepsKeyOrder() bool {
	switch {
	case s.form != appends || s.joinTTL:
		return false
	case s.windowed:
		return true
	case s.step == noStep, s.step == firstStep:
		return s.keyed
	}
	return s.step != joinStep
}

// staysOnItsShard reports whether the records with one k give their rows at once, and never part on their way. No watermark is then
// needed to keep those of one partition in order.
func (s *spec) staysOnItsShard() bool {
	return !s.windowed && !s.unites && (s.step == noStep || s.step == leftLookupStep || s.step == overStep)
}

// partition is one of an input's.
type partition struct {
	input, region string
	number        int
}

// arrival is an event in its partition.
type arrival struct {
	partition
	key     string
	time    time.Time
	offset  int64
	arrived time.Duration
	late    bool // behind its own partition's watermark
	twice   bool // a producer has repeated it
}

// period is a span of the journal's time.
type period struct{ from, to time.Duration }

func (p period) overlaps(other period) bool { return p.from <= other.to && other.from <= p.to }

// arrivals is what the inputs of a job tell of its watermark.
type arrivals struct {
	byID  map[int]*arrival
	byKey map[string][]*arrival
	quiet []period // in which some partition may have been idle
}

// arrivalsOf reads the records of a job's inputs, in the order of their arrival. partitions lists them all, since one may have no record.
func (s *spec) arrivalsOf(records map[string][]stream.Record, partitions []partition) arrivals {
	all := arrivals{byID: map[int]*arrival{}, byKey: map[string][]*arrival{}}
	longest := s.idleAfter() * 2 / 3 // nodes read a record at another time than the test does
	last, newest := map[partition]time.Duration{}, map[partition]time.Time{}
	for input, list := range records {
		for _, r := range list {
			p := partition{input, r.Region, r.Partition}
			if before, ok := last[p]; !ok {
				all.quiet = append(all.quiet, period{0, r.Arrived})
			} else if r.Arrived-before > longest {
				all.quiet = append(all.quiet, period{before + longest, r.Arrived})
			}
			last[p] = r.Arrived
			var e struct {
				ID int
				K  string
				TS int64
			}
			if input == prices || json.Unmarshal(r.Value, &e) != nil {
				continue
			}
			a := &arrival{partition: p, key: e.K, time: time.UnixMilli(e.TS), offset: r.Offset, arrived: r.Arrived}
			a.late, a.twice = !a.time.After(newest[p].Add(-s.unit)), all.byID[e.ID] != nil
			if a.time.After(newest[p]) {
				newest[p] = a.time
			}
			all.byID[e.ID], all.byKey[e.K] = a, append(all.byKey[e.K], a)
		}
	}
	for _, p := range partitions {
		all.quiet = append(all.quiet, period{last[p] + longest, forever})
	}
	return all
}

const forever = time.Duration(1<<63 - 1)

// placed is a record of a sink with what is known of its input.
type placed struct {
	record
	time   time.Time
	events []*arrival // the row's own, or for a window all that may decide whether it has a row
}

// place returns false for a row whose events are not known.
func (s sinks) place(r record) (_ placed, ok bool) {
	if !s.windowed {
		id, _ := strconv.Atoi(r.row.column(idColumn))
		a := s.arrivals.byID[id]
		if a == nil || a.twice {
			return placed{}, false
		}
		return placed{r, a.time, []*arrival{a}}, true
	}
	var bounds struct {
		Start string `json:"window_start"`
		End   string `json:"window_end"`
	}
	_ = json.Unmarshal(r.Value, &bounds) // parseRecord has read it
	start, _ := parseTime(bounds.Start)
	end, ok := parseTime(bounds.End)
	reach := 2 * s.unit // of a join, and then of a session's gap
	near := func(a *arrival) bool { return !a.time.Before(start.Add(-reach)) && !a.time.After(end.Add(reach)) }
	events := lists.Filter(s.arrivals.byKey[r.row.column(keyColumn)], near)
	return placed{r, end, events}, ok && len(events) > 0
}

// sequence names rows of one output partition that have an order. They have one key, or are from one input partition, or both.
type sequence struct {
	output int
	key    string
	input  partition
}

// orderRule is one reason for which a row can't follow a later one.
type orderRule struct {
	in       sequence
	precedes func(a, b placed) bool
	binds    func(ahead placed) bool // given the foremost row of the sequence so far
}

func byOffset(a, b placed) bool { return a.events[0].offset < b.events[0].offset }

func byTime(a, b placed) bool { return a.time.Before(b.time) }

// rulesFor returns the rules that concern a row of a topic, whose first record is given too.
func (s sinks) rulesFor(row placed, first record) []orderRule {
	own, key := row.events[0].partition, row.row.column(keyColumn)
	if s.keepsSourceOrder() {
		return []orderRule{{sequence{row.Partition, "", own}, byOffset, func(placed) bool { return s.isUnrepaired(row, first) }}}
	}
	if !s.keepsKeyOrder() {
		return nil
	}
	var rules []orderRule
	if !s.stateless { // its rows wait for the watermark, and a complete one shows that this has left no region out
		rules = append(rules, orderRule{sequence{row.Partition, key, partition{}}, byTime, func(ahead placed) bool {
			return (s.waits || ahead.version.Rank.Complete) && s.isInTime(row) && s.faultsAround(row) == nil
		}})
	}
	if s.staysOnItsShard() && s.waits {
		rules = append(rules, orderRule{sequence{row.Partition, key, own}, byTime, func(ahead placed) bool {
			return byOffset(row, ahead) == byTime(row, ahead) && s.isInTime(row) && s.isUnrepaired(row, first)
		}})
	}
	return rules
}

// judgeOrder judges one region's topic. It also returns how often a rule has bound a row.
func (s sinks) judgeOrder(topic []record) (judged int, _ *stage.Mismatch) {
	foremost := map[sequence]placed{}
	for _, r := range topic {
		row, ok := s.place(r)
		if !ok || r.Arrived >= s.unchangedUntil { // a switch repairs the topic, and may end at any later time
			continue
		}
		for _, rule := range s.rulesFor(row, topic[0]) {
			ahead, ok := foremost[rule.in]
			if !ok || rule.precedes(ahead, row) {
				foremost[rule.in] = row
			}
			if !ok || !rule.binds(ahead) {
				continue
			}
			judged++
			if rule.precedes(row, ahead) {
				return judged, &stage.Mismatch{Summary: "a row follows a later one", Records: []string{ahead.String(), row.String()}}
			}
		}
	}
	return judged, nil
}

// arrived returns when the row's events did.
func (row placed) arrived() period {
	times := lists.Map(row.events, func(a *arrival) time.Duration { return a.arrived })
	return period{slices.Min(times), slices.Max(times)}
}

// isInTime reports whether a row's events were ahead of a watermark that left no idle partition out. Shards hear a little later that
// one is active again, and a table's version may follow the event that looks it up.
func (s sinks) isInTime(row placed) bool {
	around := row.arrived()
	around.from, around.to = around.from-3*s.unit-s.grace, around.to+2*s.unit
	return !slices.ContainsFunc(row.events, func(a *arrival) bool { return a.late }) && !slices.ContainsFunc(s.arrivals.quiet, around.overlaps)
}

// faultsAround returns those that may have delayed a row, also by the recovery from them, or nil. A rescale is none, since it promises to
// keep the order.
func (s sinks) faultsAround(row placed) (found []journal.Fault) {
	from := row.arrived().from - continueWithin - s.grace - 2*s.unit
	for _, f := range s.faults {
		if f.Name != "rescale" && f.Overlaps(from, row.Arrived) {
			found = append(found, f)
		}
	}
	return found
}

// keepsOutboxes has the faults after which every region knows what it has appended.
var keepsOutboxes = []string{"kill", "crash-loop", "restart", "freeze", "flip", "raise",
	"partition", "mute", "deaf", "bridge", "flap", "refuse", "hang", "delay", "loss", "slow-link"}

// isUnrepaired reports whether no repair can have written a row. After any fault one may follow a rescale, which raises the epoch above
// that of the topic's first record, or the copy that a region gets of another's state.
func (s sinks) isUnrepaired(row placed, first record) bool {
	isOwn := row.events[0].region == row.Region && row.version.Rank.Epoch == first.version.Rank.Epoch && !s.rescaled
	return lists.All(s.faultsAround(row), func(f journal.Fault) bool { return isOwn && f.Forgot == nil && slices.Contains(keepsOutboxes, f.Name) })
}

// readArrivals returns those of the job's inputs in some regions.
func (j *job) readArrivals(regions []string) arrivals {
	records := map[string][]stream.Record{}
	var partitions []partition
	for _, input := range j.inputs {
		topic := j.workload.inputs.topics[input]
		records[input] = lists.Filter(topic.Records(), func(r stream.Record) bool { return !j.regional || slices.Contains(regions, r.Region) })
		for _, log := range topic.Logs() {
			if slices.Contains(regions, log.Region) {
				partitions = append(partitions, partition{input, log.Region, log.Number})
			}
		}
	}
	return j.arrivalsOf(records, partitions)
}

// checkOrder judges the topics of some regions, which are complete.
func (j *job) checkOrder(s sinks, regions []string) (right bool) {
	if j.stage.Formats[0] < orderFormat || j.form != appends {
		return true
	}
	s.arrivals, s.rescaled = j.readArrivals(regions), j.rescaled.Load()
	for _, region := range lists.SortedKeys(s.topics) {
		judged, wrong := s.judgeOrder(s.topics[region])
		if wrong != nil {
			j.stage.Verdicts.Violated(verdict.Output, "in "+j.sinkTopic()+", "+wrong.Summary, wrong.Records...)
			return false
		}
		j.stage.Verdicts.Held(verdict.Output, judged)
	}
	return true
}
