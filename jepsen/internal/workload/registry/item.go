package registry

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// state is what a node lists of a job or a table. The zero value is one that it does not list.
type state struct {
	id          []byte
	version     int // of the file that serves
	paused      bool
	parallelism uint32
	gaveUp      bool // the nodes have cancelled its last rescale, as they do for a full disk
	generations catalog.Generations
}

func (s state) exists() bool { return s.id != nil }

func (s state) String() string {
	switch {
	case !s.exists():
		return "absent"
	case s.version == 0:
		return fmt.Sprintf("%x", s.id)
	}
	return fmt.Sprintf("%x, version %d, paused %t, parallelism %d, with the generations [%v]", s.id, s.version, s.paused, s.parallelism, s.generations)
}

type (
	history  = catalog.History[state]
	response = catalog.Response[state]
)

// item is a job or a table. Its name is used once.
type item struct {
	name string
	ids  [][]byte // that responses have named

	existence, rate, replay, version, parallelism history
	// deleting says that the operator has begun to delete it, and gone that it is done with it.
	deleting, gone bool

	increment journal.Op // of a table's only key

	topic *stream.Topic // of a job
	// untouched says that the job's records can be trimmed, since it has had no other command than its apply.
	untouched bool
	serving   int    // the last version whose switch was acknowledged
	next      string // the generation of the version after it, once its replay was acknowledged
}

// isDeleted is the effect of a delete. Under another id, a late try has applied it again.
func (i *item) isDeleted(s state) bool {
	return !slices.ContainsFunc(i.ids, func(id []byte) bool { return bytes.Equal(id, s.id) })
}

// judge returns how many of the item's commands stand in its final state, and an error if one does not.
func (i *item) judge(p catalog.Past, final state, inConflict bool) (standing int, err error) {
	check := func(h *history, inConflict bool) {
		n, wrong := catalog.Judge(p, h.Commands(), final, inConflict)
		standing, err = standing+n, cmp.Or(err, wrong)
	}
	check(&i.existence, inConflict && final.exists()) // no conflict removes a job
	if !i.isDeleted(final) || (final.exists() && !i.deleting) {
		for _, h := range []*history{&i.rate, &i.replay, &i.version, &i.parallelism} {
			check(h, inConflict)
		}
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", i.name, err)
	}
	return standing, err
}
