package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	"github.com/watershed-db/watershed/region/shard"
)

// Job is a stored job that has retired rules.
type Job struct {
	Name  string
	Rules []string // by their pins
}

func (j Job) String() string { return fmt.Sprintf("%s (%s)", j.Name, strings.Join(j.Rules, ", ")) }

// history follows a shard's format and jobs from its store through the rest of its log, to tell whether this build can run it.
type history struct {
	format uint32
	jobs   map[crdt.GenerationID]Job
	// foreign says that the shard has had a job or a command which this build would run otherwise than the one that wrote the log.
	foreign bool
}

// newHistory begins with an empty store.
func newHistory() *history { return &history{format: 1, jobs: map[crdt.GenerationID]Job{}} }

// readHistory begins with the store or checkpoint in dir, and also returns the index of its last command and its hash chain.
func readHistory(fsys vfs.FS, dir string) (h *history, index uint64, chain crdt.Hash, err error) {
	h = newHistory()
	err = keyspace.ReadCheckpoint(fsys, dir, func(v *keyspace.View) error {
		inForce, jobs, err := shard.ReadStoredJobs(v)
		h.format, index, chain = inForce, v.Index(), v.Chain()
		for _, j := range jobs {
			h.add(j)
		}
		return err
	})
	return h, index, chain, err
}

func (h *history) add(j shard.StoredJob) {
	if h.format > format.Previous { // the conversion has dealt with its rules
		return
	}
	rules := lists.Map(retired.Rules(j.File, j.Pinned), func(r retired.Rule) string { return r.Pin })
	h.foreign = h.foreign || h.format < format.Previous || len(rules) > 0
	if len(rules) > 0 {
		h.jobs[j.ID] = Job{Name: j.Name, Rules: slices.Compact(rules)}
	}
}

// follow takes the next command of the log.
func (h *history) follow(_ uint64, raw []byte) error {
	h.foreign = h.foreign || kindOf(raw) == kindPinRingMarks // no replica can decode it
	mayBeFounding := h.format < format.Previous && !h.foreign
	if !mayBeFounding && !slices.Contains([]shard.Kind{shard.KindRaise, shard.KindAddGeneration, shard.KindDropGeneration}, kindOf(raw)) {
		return nil
	}
	command, err := shard.Decode(raw)
	h.foreign = h.foreign || mayBeFounding && shard.NeedsFounding(command)
	switch c := command.(type) {
	case *shard.Raise:
		h.format = max(h.format, c.Format)
	case *shard.AddGeneration:
		h.add(shard.StoredJob{ID: c.ID, Name: c.Name, File: c.File, Pinned: c.Pinned})
	case *shard.DropGeneration:
		delete(h.jobs, c.ID)
	}
	return err
}

// needsConversion reports whether no replica may run on the store and its log.
func (h *history) needsConversion() bool { return h.foreign || h.format < format.Previous }

// kindOf returns the kind of an encoded command, also one that this build has no decoder for.
func kindOf(raw []byte) shard.Kind {
	if len(raw) == 0 {
		return 0
	}
	return shard.Kind(raw[0])
}
