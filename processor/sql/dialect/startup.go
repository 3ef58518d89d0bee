package dialect

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

var groupID = []string{"properties.group.id", "connector.properties.group.id"}

// startAtOffsets makes a source's startup of what earlier versions take as conditions on time.
func (o *options) startAtOffsets(r *reading) {
	if r.latest != nil {
		o.native = append(o.native, option(r.latest, "startup.offset", "latest"))
		r.latest = nil
	}
	if r.since != nil {
		o.native = append(o.native, ownOption(r.since, "startup.timestamp", r.since.Text))
		o.stamped = true
		r.since = nil
	}
}

// startAtGroup has a source begin at the offsets of its consumer group.
func (o *options) startAtGroup(mode *sql.Literal) {
	o.setFrom("startup.group", o.take(groupID...))
	switch o.oneOf([]string{"none", "earliest", "latest"}, "properties.auto.offset.reset") {
	case "latest":
		o.set("startup.offset", "latest")
	case "none":
		o.note(mode, "replaced: the failure for a partition without a committed offset by the start at its first record")
	}
}

func (s *script) noteFirstRecord(mode sql.Node) {
	s.note(mode, "replaced: the start at the group's offsets (group-offsets) by the topic's first record; SET 'watershed.start' chooses a time")
}

// optionsWithStartup returns the source's options. One that is looked up is a table, which is read from its first record.
func (s *source) optionsWithStartup() []sql.Option {
	if s.impliedGroup == nil || !s.lookedUp {
		return s.reading.options
	}
	s.noteFirstRecord(s.impliedGroup)
	return lists.Filter(s.reading.options, func(o sql.Option) bool { return o.Path[0] != "startup" })
}

func (s *script) noteWholeTable(mode sql.Node) {
	s.note(mode, "replaced: this startup mode by the topic's first record. A table of changes is read whole, so results also include its earlier rows")
}
