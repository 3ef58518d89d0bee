package random

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// record is a record of a sink's topic.
type record struct {
	stream.Record
	version versions.Version
	row     row // empty in a retraction
}

func (s *spec) parseRecord(r stream.Record) (parsed record, err error) {
	parsed.Record = r
	epoch, err := strconv.ParseUint(r.Headers["epoch"], 10, 64)
	if err != nil {
		return parsed, fmt.Errorf("a record has no epoch: %w", err)
	}
	if s.form == versioned {
		parsed.version, err = versions.Parse(r.Value, r.Headers["generation"], epoch)
		if s.regional && parsed.version.Shard == "" && bytes.HasPrefix(r.Key, []byte(`{"shard":`)) { // without stages, only its key tells a sweep
			parsed.version.Sweep, parsed.version.Shard = true, string(r.Key)
		}
	} else {
		v := &parsed.version
		v.ID.Key, v.Text, v.Retracted = string(r.Key), string(r.Value), r.Value == nil
		if s.form == appends {
			v.ID.Key = r.Headers["row"]
		}
		v.Rank = versions.Rank{Epoch: epoch, Complete: r.Headers["complete"] == "true"}
		v.Rank.Revision, err = strconv.ParseUint(r.Headers["revision"], 10, 64)
	}
	if err == nil && !parsed.version.Retracted {
		parsed.row, err = s.parseRow(r.Value)
	}
	return parsed, err
}

// isGlobal reports whether a flat row comes from a global stage, such as the one that settles a script's primary key. Its rows never say
// that they are complete, although it reads only closed windows. The header `row` begins with the bounds of the row's window.
func (r record) isGlobal() bool {
	name, err := base64.RawURLEncoding.DecodeString(r.Headers["row"])
	start, _ := binary.Varint(name)
	return err == nil && start == math.MinInt64
}

// parseCorrection parses a record of watershed-rejected.
func (s *spec) parseCorrection(r stream.Record) (parsed record, err error) {
	if !strings.HasPrefix(r.Headers["reason"], "correction") {
		return parsed, errors.New("a row is rejected that is no correction")
	}
	parsed.Record = r
	parsed.version, err = versions.Parse(r.Value, "", 0)
	parsed.version.ID = versions.ID{Key: r.Headers["row"]}
	if err == nil && !parsed.version.Retracted {
		parsed.row, err = s.parseRow(r.Value)
	}
	return parsed, err
}

// sinks is what a job's topics hold, with all else that a verdict on them needs.
type sinks struct {
	*spec
	topics      map[string][]record // by region, in the order of arrival
	corrections map[string][]record // that were rejected, in the same way
	faults      []journal.Fault
	waits       bool // for a lost region
	// unchangedUntil is when its query was first replaced.
	unchangedUntil time.Duration
	grace          time.Duration   // the stage's
	truncates      []stream.Record // of the table that an inner temporal join reads

	// Only the order of appends needs these.
	arrivals arrivals
	rescaled bool // an operator has asked for that
}

func (s sinks) records() (n int) {
	for _, topic := range s.topics {
		n += len(topic)
	}
	return n
}

// judge judges each record, and then what consumers end with. It returns errors as stream.Settle asks.
func (s sinks) judge(present []string, want []row) error {
	for _, region := range lists.SortedKeys(s.topics) {
		if err := s.judgeStream(s.topics[region]); err != nil {
			return err
		}
	}
	if !s.fromOwner {
		for _, region := range present {
			if err := s.judgeEnd(region, want); err != nil {
				return fmt.Errorf("in %s, %w", region, err)
			}
		}
	}
	if s.form == appends || s.regional {
		return nil
	}
	return s.judgeFailovers(present, want)
}

// judgeStream judges the records of one topic by the rules that no later record can mend.
func (s sinks) judgeStream(topic []record) error {
	last := map[versions.ID]record{}
	for _, r := range topic {
		before, repeated := last[r.version.ID]
		if r.version.Retracted { // it takes the sessions within it too, so those that remain must come again
			maps.DeleteFunc(last, func(id versions.ID, _ record) bool { return isWithin(id, r.version.ID) })
		}
		last[r.version.ID] = r
		if s.windowed && s.waits && !r.version.Retracted && !r.version.Rank.Complete && !r.isGlobal() {
			return stream.Violates(verdict.Output, "a row is not complete, though the job waits for all regions", r.String())
		}
		if s.freeze > 0 && r.version.Retracted {
			return stream.Violates(verdict.Output, "a row is deleted, though the job's sinks keep their rows", r.String())
		}
		if !repeated || r.version.Sweep {
			continue
		}
		if breach := s.breach(before, r); breach != "" {
			return stream.Violates(verdict.Output, breach, before.String(), r.String())
		}
	}
	return nil
}

func isWithin(inner, outer versions.ID) bool {
	return inner.Key == outer.Key && outer.Start <= inner.Start && inner.End <= outer.End
}

// breach returns the rule that a record breaks after an earlier one of its row, or "".
func (s sinks) breach(before, r record) string {
	order := r.version.Rank.Compare(before.version.Rank)
	unchanged := r.row == before.row && (before.version.Rank.Complete || !r.version.Rank.Complete)
	switch {
	case s.form == appends:
		return "a row is appended twice"
	case s.forgotBetween(before, r):
		return ""
	case order < 0:
		return "a version comes after a higher one"
	case s.form == upserts && unchanged && r.Headers["restated"] == "true": // for consumers that come from another region
		return ""
	case order == 0 && unchanged:
		return "a version is there twice"
	case s.form == upserts && unchanged && !s.removedBy(r) && !corrects(before, r):
		return "a row whose columns have not changed is sent again"
	case s.onlyGrows() && r.row != "" && r.row.count() < before.row.count() && r.Arrived < s.unchangedUntil && !s.fromOwner && !s.truncatedLate(r):
		return "a count that only grows has fallen"
	}
	return ""
}

// corrects reports whether a record is the first of its row since a switch. The new generation does not know what the old one has sent
// until it has read the topic back, and sends the rows that change meanwhile.
func corrects(before, r record) bool {
	return before.version.Rank.Revision/versions.CorrectionStep < r.version.Rank.Revision/versions.CorrectionStep
}

// onlyGrows reports whether more input can't lower the column n of a row.
func (s *spec) onlyGrows() bool {
	return !s.retracts && !s.ttl && (s.writer == nil || s.writer.onlyGrows())
}

// needsPrices reports whether an event counts only if the table has a row for it.
func (s *spec) needsPrices() bool {
	return s.step == innerLookupStep || (s.writer != nil && s.writer.needsPrices())
}

// truncatedLate reports whether a record may be the first to reflect a truncate that a fault has held up. A job that has gone on without it
// has joined events with rows that were gone by then.
func (s sinks) truncatedLate(r record) bool {
	faultWithin := func(from, to time.Duration) bool {
		return slices.ContainsFunc(s.faults, func(f journal.Fault) bool { return f.Overlaps(from-continueWithin-s.grace, to) })
	}
	return !s.waits && faultWithin(r.Arrived, r.Arrived) && slices.ContainsFunc(s.truncates, func(t stream.Record) bool {
		return t.Arrived <= r.Arrived && faultWithin(t.Arrived, t.Arrived+time.Second)
	})
}

// forgotBetween reports whether a region went back to an earlier state between two records of a row, or was still recovering from that
// when it wrote the first.
func (s sinks) forgotBetween(before, r record) bool {
	return slices.ContainsFunc(s.faults, func(f journal.Fault) bool {
		return f.Forgot != nil && (f.Forgot.Region == r.Region || f.Forgot.Everywhere) &&
			f.Forgot.To <= r.Arrived && before.Arrived <= f.End+continueWithin+s.grace
	})
}

// removedBy reports whether a region was being removed by the time a record arrived. Upserts are then sent again, to outrank its versions.
func (s sinks) removedBy(r record) bool {
	return slices.ContainsFunc(s.faults, func(f journal.Fault) bool { return f.Removes && f.Begin <= r.Arrived })
}

// judgeEnd judges what a consumer of one region's topic ends with.
func (s sinks) judgeEnd(region string, want []row) error {
	topic := s.topics[region]
	switch s.form {
	case appends:
		return compare(lastRows(slices.Concat(topic, correctionsOf(topic, s.corrections[region]))), want)
	case upserts:
		return compare(lastRows(topic), want)
	}
	return s.compareHighest(topic, want)
}

// tailsApart is how much sooner than a row its correction may be read, since each topic has its own consumer.
const tailsApart = time.Second

// correctionsOf returns the corrections that follow a record of a topic. Others are about a topic that was deleted since.
func correctionsOf(topic, corrections []record) []record {
	appended := map[versions.ID]time.Duration{}
	for _, r := range topic {
		appended[r.version.ID] = r.Arrived
	}
	return lists.Filter(corrections, func(c record) bool {
		at, ok := appended[c.version.ID]
		return ok && at <= c.Arrived+tailsApart
	})
}

// lastRows returns the rows of a consumer that keeps the last record of each.
func lastRows(records []record) (rows []row) {
	last := map[versions.ID]row{}
	for _, r := range records {
		last[r.version.ID] = r.row
	}
	for _, r := range last {
		if r != "" {
			rows = append(rows, r)
		}
	}
	return rows
}

// compareHighest judges a consumer that keeps the highest version of each row.
func (s sinks) compareHighest(read []record, want []row) error {
	rows := map[string]row{}
	for _, r := range read {
		rows[r.version.Text] = r.row
	}
	current := versions.Current(lists.Map(read, func(r record) versions.Version { return r.version }), false)
	return compare(lists.Map(current, func(v versions.Version) row { return rows[v.Text] }), want)
}

// judgeFailovers judges consumers that read the topics of several regions.
func (s sinks) judgeFailovers(present []string, want []row) error {
	var all []record
	for _, region := range present {
		all = append(all, s.topics[region]...)
	}
	slices.SortStableFunc(all, func(a, b record) int { return cmp.Compare(a.Arrived, b.Arrived) })
	if err := s.compareHighest(all, want); err != nil {
		return fmt.Errorf("for a consumer of all regions, %w", err)
	}
	// Where a revision counts records, a consumer can leave a region for good, unless a correction has raised revisions since.
	if !s.oneStage || s.fromOwner || slices.ContainsFunc(all, func(r record) bool { return r.version.Rank.Revision >= versions.CorrectionStep }) {
		return nil
	}
	for i, f := range s.faults {
		from, to := present[i%len(present)], present[(i+1)%len(present)]
		if err := s.compareHighest(slices.Concat(until(s.topics[from], f.End), s.topics[to]), want); err != nil {
			return fmt.Errorf("for a consumer that fails over from %s to %s at %.1f s, %w", from, to, f.End.Seconds(), err)
		}
	}
	return nil
}

func until(topic []record, at time.Duration) []record {
	return lists.Filter(topic, func(r record) bool { return r.Arrived <= at })
}
