package sinks

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// Field is a member of a job file, as the parser of a kind sees it. The methods that read it report its mistakes with their line
// and column. They are for a field that is Given, except Choice, Flag and Topic.
type Field interface {
	Name() string
	// Path names the field in messages, such as emit.sinks[0].files.path.
	Path() string
	Given() bool
	// Require is Given, and reports a field that is absent.
	Require(expected string) bool

	// Fields reads a mapping that may have the known members. The result has an entry for each of them, given or not.
	Fields(known ...string) map[string]Field
	// Members reads a mapping with any members.
	Members(expected string) []Field
	IsMapping() bool
	Text(expected string) (string, bool)
	// Texts reads a list.
	Texts(expected string) []string
	// Flag returns false for a field that is absent or wrong.
	Flag() bool
	// Choice returns "" for a field that is absent or wrong.
	Choice(allowed ...string) string
	Whole(least, most int64) int64
	// Duration returns milliseconds.
	Duration(least, most int64) int64
	// Topic reads a required field named topic, which the job writes to.
	Topic() string

	// Shorten cuts a text of the file to the length that a message may repeat.
	Shorten(text string) string
	// Fail reports a mistake at the field's value, and FailAtName one at its name.
	Fail(expected, format string, args ...any)
	FailAtName(expected, format string, args ...any)
	// Unfit reports a name that the target can't take. Only new jobs are refused for it, since jobs with such names may be running.
	Unfit(expected, format string, args ...any)
}

// Job is what a kind may know of the job whose rows it takes.
type Job struct {
	Name    string
	Sources []string // the topics that it reads
	// Keys and Values name the members of a row's key, and its values. Members are the others in a row's JSON, such as window_end.
	Keys, Values, Members []string
	// Hidden names the members of the key that sinks don't get. Keys then ends with row.
	Hidden []string
	// Written has the names that the file gives to some of the Values.
	Written Written
	// TextJSON says that JSON is written as a string, unless a sink says otherwise.
	TextJSON bool
	// Staged says that the rows are those of a later stage, and EveryRegion that each region sends them to this sink.
	Staged, EveryRegion bool
	// Selects says that the last member of the key is row. It is known with Columns.
	Selects bool
	// Bounds has each set of bounds that tells the job's windows apart. It is nil for a global window.
	Bounds [][]string
	// Expires says that the job has a ttl.
	Expires bool
	// Changes says that rows change as a rule, and not only by late records. It is set for NameWarnings.
	Changes bool
	// Opaque says that only the member row tells the rows of a window apart. It is set for NameWarnings.
	Opaque bool
	// RowInNames and HashedKeys say that its sinks keep the names and the keys that an earlier release gave their rows, as in plan.Stored.
	RowInNames, HashedKeys bool
	// Columns returns the keys and values with their types. After a mistake in the file they are not known, and it returns nil.
	Columns func() []Column
}

// Written has, by member of a job's rows, the name that its author gave it, if rows need that name for something else.
type Written map[string]string

// NameOf returns the name that the author knows a member by.
func (w Written) NameOf(member string) string { return cmp.Or(w[member], member) }

// MemberOf undoes NameOf.
func (w Written) MemberOf(name string) string {
	for member, written := range w {
		if written == name {
			return member
		}
	}
	return name
}

// Column is a key or value of a job's rows.
type Column struct {
	Name  string
	Type  string // any, bool, int, float, number, decimal, text, time or list
	Scale int    // of a decimal
}

// RankMembers are what a sink adds to a row, so that its readers can rank versions.
var RankMembers = []string{"epoch", "generation"}

// ownColumns are the columns that tables and files have beside those of the job.
var ownColumns = slices.Concat([]string{"window_start", "window_end", "revision", "complete", "retracted"}, RankMembers)

// flatColumns returns Job.Columns for a sink that puts them beside its own. It refuses names that clash.
func flatColumns(f Field, j *Job, more ...string) []Column {
	columns, own := j.Columns(), slices.Concat(ownColumns, more)
	if j.Staged {
		own = append(own, "shard", "sweep")
	}
	for _, c := range columns {
		if slices.Contains(own, c.Name) {
			f.Fail("other names in key, aggregates and derive than "+strings.Join(own, ", "), "%s would have the column %q twice", f.Path(), c.Name)
		}
	}
	return columns
}

// alike yields each name with an earlier, different one that has the same form.
func alike(names []string, form func(string) string) iter.Seq2[string, string] {
	return func(yield func(name, earlier string) bool) {
		first := map[string]string{}
		for _, name := range names {
			earlier, taken := first[form(name)]
			if !taken {
				first[form(name)] = name
			} else if earlier != name && !yield(name, earlier) {
				return
			}
		}
	}
}

// warnAlike returns a warning for each pair that alike yields. text has a %q for each of the two.
func warnAlike(names []string, form func(string) string, text string) (list []string) {
	for name, earlier := range alike(names, form) {
		list = append(list, fmt.Sprintf(text+": rename %[1]q", name, earlier))
	}
	return list
}
