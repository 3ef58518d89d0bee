package shard

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A shard's log and store have a format, a number that rises whenever they may contain something new: a kind of command, a
// new body for an old kind, or a stored record. A shard runs in format.Previous or format.Newest. It writes nothing above the format
// in force, which is part of its state (State.Format) and rises only through a Raise. So nodes of two builds work side by side, and
// the newer build can be rolled back until the region raises its format.

// checkPins refuses pins of a format that is not in force.
func (s *State) checkPins(name string, pins []job.Pinned) error {
	if f := catalog.FormatOf(pins); f > s.Format {
		return fmt.Errorf("%w: job %s uses features of storage format %d, but format %d is in force: run `watershed upgrade --to %[3]d`", ErrInvalid, name, f, s.Format)
	}
	return nil
}

func newerFormat(what string, has uint64) error {
	return fmt.Errorf("%w: %s has storage format %d, and this build knows formats up to %d; upgrade this node", catalog.ErrNewer, what, has, Format)
}

// Raise puts a format in force: from here on the log and the store may hold what only builds that know it can read. The proposer
// makes sure that every node of the region knows it; a replica that doesn't stops. A format below the current one changes nothing.
type Raise struct{ Format uint32 }

func (c *Raise) AppendBody(b []byte) []byte { return appendUvarint(b, uint64(c.Format)) }

func (c *Raise) ReadBody(r *catalog.Reader) { c.Format = r.Uint32() }

// check refuses a format that this build doesn't know.
func (c *Raise) check() error {
	if c.Format > Format {
		return newerFormat("the shard that is raised", uint64(c.Format))
	}
	return nil
}

// Raising lists the commands that bring a shard to a format, in order.
func Raising(to uint32) []Command { return append([]Command{&Raise{Format: to}}, firstCommands(to)...) }

func (a *applier) raiseFormat(c *Raise) {
	if c.Format <= a.st.Format {
		a.end(Duplicate, "")
		return
	}
	a.setFormat(c.Format)
	a.followRules()
	if c.Format == format.Newest {
		a.refeedFailed()
	}
	a.end(Applied, "")
}

func (a *applier) setFormat(to uint32) {
	a.st.Format = to
	a.Set(formatKey(), appendUvarint([]byte{catalog.RecordVersion}, uint64(to)))
}

// readFormat reads the record of the format in force; without one that is Unfounded.
func readFormat(record []byte, known bool) (uint32, error) {
	if !known {
		return Unfounded, nil
	}
	r := readerOf(record)
	r.RecordVersion()
	format := r.Uint32()
	if err := r.Done(); err != nil {
		return 0, fmt.Errorf("%w: decode the shard's format version: %w", catalog.ErrState, err)
	}
	if format > Format {
		return 0, fmt.Errorf("%w: %w", catalog.ErrState, newerFormat("the shard", uint64(format)))
	}
	return format, nil
}

// Formats returns the versions of what this package writes into logs and stores, by name.
func Formats() map[string]int {
	return map[string]int{"shard": Format, "shard record": catalog.RecordVersion}
}
