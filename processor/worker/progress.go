package worker

import (
	"cmp"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// note records how far the sources have come, for reports and for the next tasks.
func (t *task) note(offsets map[crdt.Source]int64) {
	t.f.mu.Lock()
	defer t.f.mu.Unlock()
	for _, s := range t.sources {
		if _, ok := t.f.mu.sources[s.ID]; !ok {
			continue // another worker has this source: the task ends soon
		}
		at := sourceProgress{offset: offsets[s.ID], read: EmptyRange{offsets[s.ID], s.taken}, end: s.end.Committed, idle: s.state == idle, heard: s.heard}
		switch unwritten := t.side.failure(s.ID); {
		case unwritten != "":
			at.waits, at.fails = unwritten, true
		case !s.open && s.openError != "":
			at.waits, at.fails = unreadable(s.openError), true
		case s.readError != "" && s.state == awake: // in other states all is taken
			at.waits, at.fails = unreadable(s.readError), true
		case s.lacksSchema != "":
			at.waits, at.unanswered = s.lacksSchema, true
		case !s.open:
			at.waits = "its log can't be read yet"
		case t.f.copied():
		case t.callers[int(s.ID.Input)].waits() != "":
			at.waits, at.unanswered = t.callers[int(s.ID.Input)].waits(), true
		default:
			at.waits = s.waits(t.idleChecked)
			if t.callers[int(s.ID.Input)] != nil && s.taken < s.end.Committed {
				at.waits = cmp.Or(t.callers[int(s.ID.Input)].slow(), at.waits)
			}
		}
		if was, ok := t.f.mu.at[s.ID]; ok && at.end < 0 {
			at.end = was.end
		}
		t.f.mu.at[s.ID], t.f.mu.reads[s.ID] = at, (s.open || s.lacksSchema != "") && t.f.mu.stopped[s.ID] == nil
	}
}

func unreadable(why string) string {
	return "its log can't be read: " + strings.ReplaceAll(why, "\n", "; ")
}
