package read

import (
	"sync"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/shard"
)

// changes are rows that changed. Many watchers share them, so nobody may modify them.
type changes struct {
	g       *shard.StageView
	name    string // of the generation, as rows have it
	state   *watershedv1.ShardState
	bare    *watershedv1.ShardState // the same without points
	rows    []*rows.Row
	vanish  bool // some of the rows have no slots any more
	partial bool // further rows of the state follow
	crowded bool // the node's queues were full when it was told

	converting  sync.Once
	as          []*watershedv1.Row
	full, brief sharedMessage // with the state's points, and without

	account *budget.Account // may be nil
	bytes   int             // for all of that, once for all watchers; subscribers count them also without an account
	users   atomic.Int32    // the broadcast while it tells, and each watch that has yet to send the rows
}

// like returns changes of the same state, without rows.
func (t *changes) like() *changes {
	return &changes{g: t.g, name: t.name, state: t.state, bare: t.bare}
}

// rowForms is the number of forms in which changes keep a row: as it was read, as it is sent, and encoded.
const rowForms = 3

// charge counts the rows until the caller, and all who retain them meanwhile, have called release.
func (t *changes) charge(queued share) {
	t.retain()
	size := 0
	for _, r := range t.rows {
		size += r.Size()
	}
	t.account, t.bytes, t.crowded = queued.Account, rowForms*size, queued.full()
	queued.Add(t.bytes)
}

func (t *changes) retain() { t.users.Add(1) }

func (t *changes) release() {
	if t.users.Add(-1) == 0 {
		t.account.Add(-t.bytes)
	}
}

func releaseAll(queue []*changes) {
	for _, t := range queue {
		t.release()
	}
}

// sharedMessage is a WatchResponse that is encoded for the first watcher that needs it.
type sharedMessage struct {
	once    sync.Once
	encoded *encoded
	err     error
}

// reflects returns the state that the rows reflect.
func (t *changes) reflects(omitPoints bool) *watershedv1.ShardState {
	if omitPoints {
		return t.bare
	}
	return t.state
}

// shown returns the rows as they are sent. Nobody may modify them.
func (t *changes) shown() []*watershedv1.Row {
	t.converting.Do(func() {
		t.as = lists.Map(t.rows, func(r *rows.Row) *watershedv1.Row { return answer.Row(r, t.state.GetShard(), t.name) })
	})
	return t.as
}

// message returns all rows as one message.
func (t *changes) message(omitPoints bool) (*encoded, error) {
	m := &t.full
	if omitPoints {
		m = &t.brief
	}
	m.once.Do(func() { m.encoded, m.err = encode(t.shown(), t.reflects(omitPoints)) })
	return m.encoded, m.err
}
