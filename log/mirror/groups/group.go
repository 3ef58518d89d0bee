package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

var (
	errConflict = errors.New("it has committed in both regions. If it is one application, run it in only one; if the conflict stays, delete its " +
		"offsets in the region that it has left. If two applications share the name, rename one, or add it to the mirrors' offsets.except")
	errMembers = errors.New("it has members in this region, and commits in the other. Stop its consumers in one of them, or add it to the " +
		"mirrors' offsets.except")
	errVoid = errors.New("it has not committed since the origin's topic lost records. Start its consumers there, or delete the group")
)

// keepDeleted is how long offsets are kept valid after the origin has dropped the group's. Each commit renews their retention.
const keepDeleted = 24 * time.Hour

// group is one consumer group on one topic.
type group struct {
	record
	reading
	active  bool // it has members here
	gone    bool // it has no commits to translate any more
	suspect bool // the origin's topic has lost records since its commits were last seen

	activeThere bool // it is known to have members in the origin
	used        use

	local, origin uint64    // the digests of its commits, as last seen
	originLeads   bool      // those in the origin have changed last
	originMoved   time.Time // when they did
	localMoved    time.Time

	unrecorded bool // no stored record has it, and its commits in the origin were not seen yet
	knowsTo    bool // no commit of a mirror can lie beyond To
	guesses    int  // the moves that were reported while it kept its own offsets
}

// sync brings a group's offsets here up to date. origin is nil if the commits there are unknown.
func (t *topic) sync(ctx context.Context, g *group, local, origin commits, now time.Time) error {
	g.note(local, origin, now)
	if origin.own() && origin.digest() == g.Void && t.followsRecreation(ctx, g) {
		g.Void = 0
	}
	t.recoverCrossing(g, local, origin)
	t.warn("the keys that a group may have missed can't be restated yet", t.restate(ctx, g, local, now))
	g.Lag = local.position(t.local).until(t.local.end)
	switch decide(g.trail, g.active, local, origin) {
	case ignore:
		t.forget(g)
		if origin.own() {
			return errVoid
		}
		g.gone = origin != nil
		return nil
	case leave:
		t.forget(g)
		g.State = Local
		if origin != nil { // else it may have moved there
			g.UpToDate = now
		}
		return nil
	case joined:
		t.forget(g)
		if now.Sub(g.originMoved) < StaleAfter && origin.position(t.origin).sum() > g.Read {
			g.State = Conflict
			return errMembers
		}
		g.State, g.UpToDate = Local, now
		return nil
	case keep:
		return t.keep(ctx, g, local, origin, now)
	case contested:
		if g.Shared.IsZero() {
			g.Shared = now
			if g.State == Conflict { // as stored by an earlier build
				g.Shared = g.UpToDate
			}
		}
		if t.Upsert && g.To == nil && g.originMoved.Equal(now) {
			g.From = origin.position(t.origin)
		}
		if left, err := t.hasLeft(ctx, g, local, now); !left {
			t.forget(g)
			g.State = Conflict
			return cmp.Or(err, errConflict)
		}
		if origin.digest() == g.Void {
			t.forget(g)
			g.State = Stale
			return errVoid
		}
	}
	return t.translate(ctx, g, local, origin, now)
}

func (g *group) note(local, origin commits, now time.Time) {
	g.trail = g.after(local, origin)
	if origin != nil {
		if g.suspect { // even commits that have changed since the last look may be older than the loss
			g.Void = origin.digest()
		}
		g.Truncated = g.Truncated && g.Void == origin.digest()
		if g.origin != 0 && g.origin != origin.digest() {
			g.originLeads, g.originMoved = true, now
		}
		g.origin, g.suspect = origin.digest(), false
	}
	if g.local != 0 && g.local != local.digest() {
		g.localMoved = now
	}
	if g.active || g.local != local.digest() { // also at the first look, since nothing is known of the time before
		g.used.here = now
	}
	if g.activeThere || g.originMoved.Equal(now) {
		g.used.there = now
	}
	g.originLeads = g.originLeads && g.local == local.digest()
	g.local = local.digest()
}

// followsRecreation reports whether a group's commits in the origin are known to be newer than its recreated topic. A mirror that
// notices the new topic late can't tell by itself, but the origin's mirror knows if it has set the group's offsets in that topic.
func (t *topic) followsRecreation(ctx context.Context, g *group) bool {
	if g.Truncated || t.Origin.ID == (log.TopicID{}) {
		return false
	}
	theirs, err := t.theirTrail(ctx, t.Topic, g.Group)
	return err == nil && theirs.Into == t.Origin.ID
}

// hasLeft reports whether a group with its own commits here has moved to the origin. It must have continued from translated offsets
// in one of the regions, or else two applications are using one name. If it has committed here since, its move must have finished.
func (t *topic) hasLeft(ctx context.Context, g *group, local commits, now time.Time) (bool, error) {
	if g.originLeads && matches(t.c.Overwrite, g.Group) {
		return true, nil
	}
	if now.Sub(g.localMoved) < slack { // a consumer that assigns its own partitions is no member, and shows only by its commits
		return false, nil
	}
	theirs, err := t.theirTrail(ctx, t.Topic, g.Group)
	rolled := (theirs.Arrived || g.Arrived) && g.used.movedAway(g.Shared)
	return theirs.Left == local.digest() || rolled, err
}

// originMark begins the metadata of the commits for this origin.
func (t *topic) originMark() string { return markPrefix + string(t.c.Origin) + ":" }

// mark is the whole metadata. It changes when the local topic loses records, which voids the offsets before.
func (t *topic) mark() string { return fmt.Sprintf("%s%s:%d;", t.originMark(), t.Local.ID, t.Losses) }

// keep holds translated offsets within the topic while they can't advance. A consumer without a valid offset would skip to the end.
func (t *topic) keep(ctx context.Context, g *group, local, origin commits, now time.Time) error {
	t.forget(g)
	mark := t.mark()
	if origin != nil && !origin.own() {
		g.State, mark = "", mark+vacated
		if len(origin) > 0 {
			g.UpToDate = now
		}
		g.gone = now.Sub(g.UpToDate) > keepDeleted
	}
	if g.gone || !local.marked(t.originMark()) {
		return nil
	}
	to := t.local.start
	if local.marked(t.mark()) {
		to = local.position(t.local)
	} else {
		g.Exact = false
	}
	if err := t.commit(ctx, g, local, to, mark); err != nil || !origin.own() {
		return err
	}
	return errVoid
}

func (t *topic) translate(ctx context.Context, g *group, local, origin commits, now time.Time) error {
	position := origin.position(t.origin)
	rests := position.sum() == g.Read
	if rests && !local.own() && !local.marked(t.originMark()) && !local.vacated() { // it has moved on to a third region
		g.State, g.UpToDate = "", now
		return nil
	}
	g.State = Current
	// The group's own commits are no floor. The topic may have lost records since, or the group has read older upserts elsewhere.
	to, exact := t.local.start, false
	if len(local) > 0 && local.marked(t.mark()) && position.sum() >= g.Read && position.reaches(g.committed) {
		to, exact = local.position(t.local), rests && g.Exact
	}
	var imprecise error
	if !exact || g.matcher.size() > 0 {
		to, imprecise = t.locate(ctx, g, position, to, now)
		exact = g.matched != nil && g.final
	}
	why := cmp.Or(t.waitsFor, imprecise)
	if why != nil && local.own() && !to.reaches(local.position(t.local)) { // until then, its own repeat less
		return why
	}
	if err := t.commit(ctx, g, local, to, t.mark()); err != nil {
		return err
	}
	g.Read, g.Exact = position.sum(), exact
	if t.Upsert {
		g.crossing, g.knowsTo, g.guesses = crossing{position, to}, true, 0
	}
	switch newest := t.Checkpoints.newest(); {
	case exact, to.reaches(t.local.end), imprecise == nil && newest.Origin.reaches(position):
		g.UpToDate = now
		return nil
	case imprecise == nil && newest.Taken.After(g.UpToDate):
		g.UpToDate = newest.Taken
	}
	return why
}

func (t *topic) commit(ctx context.Context, g *group, local commits, to offsets, mark string) error {
	mark = encodeMark(mark)
	if local.are(to, mark) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := t.c.Local()
	if err != nil {
		return err
	}
	// Matching takes time, in which a consumer may have come, committed and gone. The next round then decides again.
	fresh := c.Commits(ctx, g.Group)[g.Group]
	if fresh.Err != nil || commitsOn(t.Topic, fresh).digest() != local.digest() {
		return cmp.Or(fresh.Err, errMembers)
	}
	g.knowsTo = false
	switch err := c.CommitFor(ctx, g.Group, t.Topic, to, mark); {
	case errors.Is(err, kafka.ErrGroupActive):
		g.State = Conflict
		return errMembers
	case err != nil:
		return err
	}
	if local.own() {
		t.c.Logger.Info("a group has left this region, so its own offsets are replaced", "group", g.Group, "topic", t.Topic, "were", local.position(t.local))
	} else if !g.Translated {
		t.c.Logger.Info("translating a group's offsets", "group", g.Group, "topic", t.Topic)
	}
	g.Translated, g.Arrived, g.Left = true, false, 0
	g.Into = t.Local.ID
	g.Lag = to.until(t.local.end)
	return nil
}
