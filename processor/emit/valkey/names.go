package valkey

import (
	"encoding/json"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/quoted"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// The keys of a sink. Readers rely on the first two, and running jobs on all of them.
//
//	PREFIX:KEY                           hash: row and rank of a key's latest window
//	PREFIX:KEY:END                       the same for one window, with keep: windows
//	watershed:@head:ID:PREFIX[/windows]  hash: the highest epoch, and each region's token, serial number and cursor
//	watershed:@earlier:PREFIX:KEY:END    hash: a row that becomes the latest if those after it are retracted
//	watershed:@latest:PREFIX:KEY         index of those
//	watershed:@sessions:PREFIX:KEY       index of a key's sessions, with keep: windows
//	watershed:@rows:SHARD:PREFIX[/windows]  index of a shard's rows of a later stage, for sweeps
//	watershed:@name:PREFIX[/windows]:KEY:END  hash: the name of a select's row, by its whole key, which is all that a retraction has
//
// An index is a sorted set of names, by the ends of their windows.
const (
	headKeys    = sinks.OwnKeys + "@head:"
	earlierKeys = sinks.OwnKeys + "@earlier:"
	latestKeys  = sinks.OwnKeys + "@latest:"
	sweptKeys   = sinks.OwnKeys + "@rows:"
	aliasKeys   = sinks.OwnKeys + "@name:"
)

// keptWindows is how many rows of a key are kept with keep: latest, if the job can retract rows.
const keptWindows = 16

// layout makes the names, ranks and texts of an outlet's rows.
type layout struct {
	spec emit.Spec
	sink sinks.ValkeySink
	// earlier says that the rows before a key's latest are kept.
	global, sessions, earlier bool

	prefix  string
	members []member // of a name
	ranked  bool     // the row's number in its list follows them
	aliased bool     // a retraction finds its row by an alias
	tail    []byte   // of a row's JSON
	printer emit.Printer

	// The rows of one window arrive together, and share these.
	start, end            int64
	suffix, before, after []byte // of the name; around the revision in the rank
}

// member is a column that names have.
type member struct {
	name  string
	index int  // among the key's members, followed by the values
	typed bool // it is always a text or null
}

func newLayout(spec emit.Spec) *layout {
	stage := spec.Stage
	l := &layout{spec: spec, sink: spec.Sinks[0].(sinks.ValkeySink), tail: spec.AppendRank(nil), printer: spec.Printer(),
		global: stage.Window.Kind == keyspace.Global, sessions: stage.Window.Kind == keyspace.Session}
	l.earlier = !l.sink.Windows && !l.global && (stage.Aggregation().Having != nil || l.sessions || spec.Staged())
	l.prefix = l.sink.Prefix
	if l.earlier {
		l.prefix = earlierKeys + l.prefix
	}
	names := stage.Key
	if address, ok := stage.Plan.Address(); ok && l.sink.Addressed {
		names = address.Columns
		l.ranked = address.Ranked
		l.aliased = spec.Selects() && spec.Staged()
	}
	columns := slices.Concat(stage.KeyColumns(), stage.ValueColumns())
	for _, name := range names {
		i := slices.IndexFunc(columns, func(c plan.RowColumn) bool { return c.Name == name })
		l.members = append(l.members, member{name, i, columns[i].Type == plan.RowText})
	}
	return l
}

// place names the sink on its server, whatever nodes call that.
func (l *layout) place() string { return strings.TrimPrefix(l.sink.Target(), l.sink.Server+"/") }

func (l *layout) head() string { return headKeys + l.spec.ID() + ":" + l.place() }

// swept returns the index that sweeps go through, or "" if there are none.
func (l *layout) swept() string {
	if !l.spec.Staged() {
		return ""
	}
	return sweptKeys + l.spec.ShardName() + ":" + l.place()
}

// enter prepares for the rows of a window.
func (l *layout) enter(row *rows.Row) {
	if l.before != nil && row.Start == l.start && row.End == l.end {
		return
	}
	start, end := row.Bounds()
	l.start, l.end, l.suffix = row.Start, row.End, l.suffix[:0]
	if !l.global && (l.sink.Windows || l.earlier) {
		layout := time.RFC3339
		if end.Nanosecond() != 0 {
			layout = "2006-01-02T15:04:05.000Z"
		}
		l.suffix = end.AppendFormat(append(l.suffix, ':'), layout)
	}
	l.before = appendDigits(l.before[:0], uint64(crc32.ChecksumIEEE([]byte(l.spec.GenerationName()))), 10)
	l.before = appendDigits(appendTime(l.before, end), l.spec.Epoch, 20)
	stays := byte('0')
	if l.sink.TTL == 0 {
		stays = '1'
	}
	l.after = append(appendTime(l.after[:0], start), stays)
}

// appendName appends the name of a row's hash, and nothing for a retraction that goes by its alias.
func (l *layout) appendName(b []byte, row *rows.Row) []byte {
	if l.aliased && row.Hidden {
		return b
	}
	l.enter(row)
	return append(l.appendKey(append(b, l.prefix...), row), l.suffix...)
}

// appendKey appends the members of a row's name, each after a colon.
func (l *layout) appendKey(b []byte, row *rows.Row) []byte {
	keys := len(row.KeyValues)
	for _, m := range l.members {
		b = append(b, ':')
		if m.index < keys {
			b = l.appendMember(b, row.KeyValues[m.index], m.typed)
		} else {
			b = l.appendMember(b, row.Values[m.index-keys], m.typed)
		}
	}
	if l.ranked {
		b = strconv.AppendInt(append(b, ':'), int64(record.Rank([]byte(row.KeyValues[keys-1].Text()))), 10)
	}
	return b
}

// appendAlias appends the name of the hash that has the row's name, if rows have one.
func (l *layout) appendAlias(b []byte, row *rows.Row) []byte {
	if !l.aliased {
		return b
	}
	b = append(append(b, aliasKeys...), l.place()...)
	for _, v := range row.KeyValues {
		b = l.appendMember(append(b, ':'), v, false)
	}
	return strconv.AppendInt(append(b, ':'), row.End, 10)
}

// pattern says for people how rows are named.
func (l *layout) pattern() string {
	pattern := l.sink.Prefix
	for _, m := range l.members {
		pattern += ":<" + m.name + ">"
	}
	if l.ranked {
		pattern += ":<$rank>"
	}
	return pattern
}

var escapes = strings.NewReplacer(`"`, `\"`, `\`, `\\`)

// appendMember appends a member of a key as JSON, but a text without quotes if no other key can then have the same name.
func (l *layout) appendMember(b []byte, v crdt.Value, typed bool) []byte {
	if k := v.Kind(); k != crdt.KindText && k != crdt.KindRaw {
		return v.AppendJSON(b)
	}
	text := v.Text()
	if text == "null" || strings.ContainsAny(text, `:"`) || (!typed && spellsJSON(text)) {
		if l.sink.Addressed {
			return append(append(append(b, '"'), escapes.Replace(text)...), '"')
		}
		return append(b, quoted.Stable(strconv.Quote(text))...)
	}
	return append(b, text...)
}

// spellsJSON reports whether a text is, or may begin, the JSON of another kind of value.
func spellsJSON(text string) bool {
	if text == "" {
		return false
	}
	return text == "true" || text == "false" || text[0] == '[' || (text[0] == '-' || text[0] >= '0' && text[0] <= '9') && json.Valid([]byte(text))
}

// appendRank appends a text that sorts as versions rank: a checksum of the generation (10 digits), the window's end (15), the epoch (20),
// the revision (20), whether the row is final (1), the window's start (15), and whether the row has no ttl (1).
// Lua compares texts by the server's locale, so it has only digits.
func (l *layout) appendRank(b []byte, row *rows.Row) []byte {
	l.enter(row)
	final := byte('0')
	if row.Complete || row.Hidden {
		final = '1'
	}
	return append(append(appendDigits(append(b, l.before...), row.Revision, 20), final), l.after...)
}

// appendRow appends what readers get, and nothing for a retraction.
func (l *layout) appendRow(b []byte, row *rows.Row) []byte {
	if row.Hidden {
		return b
	}
	from := len(b)
	b, text, _ := l.printer.Append(b, row)
	b = b[:from+len(text)]
	if l.spec.Staged() {
		b = l.spec.AppendShard(b, row)
	}
	return append(b[:len(b)-1], l.tail...)
}

// appendTime appends the milliseconds since the year 1.
func appendTime(b []byte, t time.Time) []byte {
	return appendDigits(b, uint64(t.UnixMilli()-time.Time{}.UnixMilli()), 15)
}

func appendDigits(b []byte, n uint64, width int) []byte {
	b = append(b, "00000000000000000000"[:width]...)
	for i := len(b) - 1; n > 0; i, n = i-1, n/10 {
		b[i] += byte(n % 10)
	}
	return b
}
