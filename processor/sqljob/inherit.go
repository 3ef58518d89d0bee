package sqljob

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// Some options hold for a whole job, or not at all. A view takes those from the materialized views that it reads, as if its author had
// written them. That happens before planning, since defaults depend on them.

// jobOptions are those options. A view that has the value beside one asks nothing of its readers.
var jobOptions = []struct{ path, neutral string }{
	{"scope", "global"}, {"regions", ""}, {"consistent", "false"}, {"transactions", ""}, {"transactions_from", ""}, {eventTimeOption, "false"},
}

// inheritance passes the jobOptions up through the views of one file.
type inheritance struct {
	views map[string]*sql.CreateView
	reads map[*sql.CreateView][]*sql.CreateView // the materialized views that each reads itself, or through plain ones
	below []*sql.CreateView                     // all materialized views that were read, each after those that it reads
}

// inherit finds the views below the script's result, and gives the result their jobOptions.
func (s *script) inherit() error {
	in := inheritance{views: map[string]*sql.CreateView{}, reads: map[*sql.CreateView][]*sql.CreateView{}}
	for _, statement := range s.relations {
		if v, ok := statement.(*sql.CreateView); ok {
			in.views[v.Name.Text] = v
		}
	}
	read := in.readBy(s.job())
	s.below = in.below
	for _, v := range s.below {
		if _, err := takeJobOptions(v, in.reads[v]); err != nil {
			return err
		}
	}
	if err := s.checkZones(); err != nil {
		return err
	}
	if s.pipe != nil {
		return checkPipeReads(s.pipe, s.below)
	}
	var err error
	s.inherited, err = takeJobOptions(s.view, read)
	return err
}

// readBy returns the materialized views that a statement reads itself, or through plain ones. The planner reports a cycle.
func (in *inheritance) readBy(reader sql.Statement) (read []*sql.CreateView) {
	for _, f := range sql.UsesOf(reader).Relations {
		v := in.views[f.Name.Text]
		if v == nil {
			continue
		}
		if _, known := in.reads[v]; !known {
			in.reads[v] = nil
			in.reads[v] = in.readBy(v)
			if v.Materialized {
				in.below = append(in.below, v)
			}
		}
		found := in.reads[v]
		if v.Materialized {
			found = []*sql.CreateView{v}
		}
		for _, v := range found {
			if !slices.Contains(read, v) {
				read = append(read, v)
			}
		}
	}
	return read
}

// takeJobOptions gives a view the jobOptions of those that it reads. It returns the causes, as messages have them.
func takeJobOptions(reader *sql.CreateView, read []*sql.CreateView) (causes []string, _ error) {
	for _, option := range jobOptions {
		for _, v := range read {
			theirs, own := optionAt(v.Options, option.path), optionAt(reader.Options, option.path)
			switch {
			case theirs == nil || theirs.Text == option.neutral:
			case own == nil:
				reader.Options = withOption(reader.Options, reader.Name, option.path, theirs)
				if option.path != eventTimeOption {
					causes = append(causes, causeOf(v, option.path))
				}
			case own.Text != theirs.Text && option.path != eventTimeOption: // that changes when rows are final, and not which there are
				return nil, sql.Errorf(own, sql.WrongValue, "one value for all of them, or a source over the sink of "+v.Name.Written,
					"%s has %s = '%s', but %s, and that holds for a whole job", reader.Name.Written, option.path, strict.Shorten(own.Text), causeOf(v, option.path))
			}
		}
	}
	for _, v := range read {
		if isRegional(reader) && !isRegional(v) {
			return nil, sql.Errorf(reader.Name, sql.WrongValue, "the same scope in both",
				"%s computes the rows of %s again, from one region's records alone", reader.Name.Written, v.Name.Written)
		}
	}
	return causes, nil
}

// causeOf says where an option comes from that a job has not asked for.
func causeOf(v *sql.CreateView, path string) string {
	return fmt.Sprintf("it reads %s, which has %s = '%s'", v.Name.Written, path, strict.Shorten(textAt(v.Options, path)))
}

// withCauses adds to the mistakes of a job the options that it has from the views below it, since its own text does not show those.
func withCauses(err error, causes []string) error {
	mistakes, ok := errors.AsType[strict.ErrorList](err)
	if !ok {
		return err
	}
	mistakes = slices.Clone(mistakes)
	mistakes[0].What += " (" + strings.Join(causes, "; ") + ")"
	return mistakes
}

// checkZones fails for an unknown time zone, and notes whether there is any.
func (s *script) checkZones() error {
	for _, options := range s.optionsOfAll() {
		name, err := zoneOf(options)
		if err != nil {
			return err
		}
		s.views.zoned = s.views.zoned || name != "UTC"
	}
	return nil
}

// checkPipeReads fails if a view has an option that chooses among its records. A pipe takes them all.
func checkPipeReads(pipe *sql.CreateSink, read []*sql.CreateView) error {
	for _, v := range read {
		for _, path := range []string{"scope", "regions", "start", "ttl"} {
			if theirs := textAt(v.Options, path); theirs != "" && theirs != "global" && theirs != "earliest" && theirs != textAt(pipe.Options, path) {
				return sql.Errorf(pipe.Name, sql.Unsupported, "CREATE SINK FROM "+v.Name.Written+", or from a materialized view that reads it",
					"the pipe would get other rows than the view has: %s", causeOf(v, path))
			}
		}
	}
	return nil
}

// optionsOfAll returns the options of the result, and of each view below it.
func (s *script) optionsOfAll() [][]sql.Option {
	all := [][]sql.Option{sql.OptionsOf(s.job())}
	for _, v := range s.below {
		all = append(all, v.Options)
	}
	return all
}

// anyViewHas reports whether the result or a view below it has an option.
func (s *script) anyViewHas(path string) bool {
	return slices.ContainsFunc(s.optionsOfAll(), func(options []sql.Option) bool { return optionAt(options, path) != nil })
}

// isRegional reports whether a view has scope = 'region'.
func isRegional(v *sql.CreateView) bool { return textAt(v.Options, "scope") == "region" }

// withOption returns options in which a path has a value, or none if that is nil. A new one is placed at a node, so that its mistakes
// don't blame the view that it is from.
func withOption(options []sql.Option, at sql.Node, path string, value *sql.Literal) []sql.Option {
	own := optionAt(options, path)
	if value != nil && own != nil && own.Text == value.Text {
		return options
	}
	options = slices.DeleteFunc(slices.Clone(options), func(o sql.Option) bool { return strings.Join(o.Path, ".") == path })
	if value == nil {
		return options
	}
	placed := &sql.Literal{Pos: at.Place(), Kind: value.Kind, Text: value.Text}
	return append(options, sql.Option{Pos: placed.Pos, Path: strings.Split(path, "."), Value: placed})
}
