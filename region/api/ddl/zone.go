package ddl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
)

// A job must have the rows that its query has in the session. So the session's time zone becomes an option in the statement's text, which
// later edits, readers and exported files all take as it is.

const utc = "UTC"

// inZone returns a statement with the session's time zone, if it makes a job or a pipe, and names no zone itself.
func (s Session) inZone(d *sql.Define) *sql.Define {
	if !runsQuery(d.What) || zoneOf(d.What) != "" || cmp.Or(s.Zone, utc) == utc {
		return d
	}
	return d.WithOption(sqljob.TimeZoneOption, s.Zone)
}

// reportZone tells the client of a zone that its statement does not name. old is what that has replaced, or nil.
func (s Session) reportZone(d *sql.Define, old *project.Object) {
	if !runsQuery(d.What) || zoneOf(d.What) != "" {
		return
	}
	_, name := sql.Created(d.What)
	was, now := utc, cmp.Or(s.Zone, utc)
	if old != nil {
		was = cmp.Or(zoneOf(old.Statement()), utc)
	}
	switch {
	case old != nil && !strings.EqualFold(was, now):
		s.Warn(fmt.Sprintf("%s now has the session's time zone, %s; to go back, replace it with %s = '%s'", name.Text, now, sqljob.TimeZoneOption, was))
	case old == nil && now != utc:
		s.Notice(fmt.Sprintf("%s keeps the session's time zone: %s = '%s'", name.Text, sqljob.TimeZoneOption, now))
	}
}

func runsQuery(s sql.Statement) bool {
	kind, _ := sql.Created(s)
	sink, _ := s.(*sql.CreateSink)
	return kind == sql.KindMaterializedView || (sink != nil && sink.Select != nil)
}

// zoneOf returns the time zone among a statement's options, or "".
func zoneOf(s sql.Statement) string {
	if o, ok := lists.Find(sql.OptionsOf(s), func(o sql.Option) bool { return slices.Equal(o.Path, []string{sqljob.TimeZoneOption}) }); ok {
		return o.Value.Text
	}
	return ""
}
