package sqljob

import (
	"strings"

	"github.com/watershed-db/watershed/internal/sql"
	"github.com/watershed-db/watershed/internal/strict"
)

// script has the statements of a file.
type script struct {
	sources []*sql.CreateSource
	view    *sql.CreateView
	sinks   []*sql.CreateSink
}

const viewExample = "CREATE MATERIALIZED VIEW name AS SELECT ..."

// translate returns the job file of a text. An error is an *sql.Error.
func translate(text string) (*node, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, err
	}
	var s script
	for _, statement := range statements {
		switch st := statement.(type) {
		case *sql.CreateSource:
			s.sources = append(s.sources, st)
		case *sql.CreateSink:
			s.sinks = append(s.sinks, st)
		case *sql.CreateView:
			if s.view != nil {
				return nil, sql.Errorf(st, sql.Unsupported, "a file for each view; one job can read the topic of another's sink", "a second view is not supported")
			}
			s.view = st
		case *sql.Select:
			return nil, sql.Errorf(st, sql.Unsupported, viewExample+"; `watershed sql` reads rows", "a SELECT alone is no job")
		default:
			return nil, sql.Errorf(st, sql.Unsupported, "CREATE SOURCE, CREATE MATERIALIZED VIEW or CREATE SINK, with settings in WITH (...)",
				"this statement has no meaning in a job's file")
		}
	}
	if s.view == nil {
		return nil, sql.Errorf(sql.Pos{Line: 1, Column: 1}, sql.Syntax, viewExample, "the file has no view")
	}
	return s.job()
}

func (s *script) job() (*node, error) {
	// SQL has no dashes in plain names, and a job's name has no underscores.
	name := strings.ReplaceAll(s.view.Name.Text, "_", "-")
	if !strict.IsName(name) {
		return nil, sql.Errorf(s.view.Name, sql.WrongValue, "lower-case letters, digits and _, at most 63", "the view is named %q", strict.Shorten(s.view.Name.Text))
	}
	create, err := s.read()
	if err != nil {
		return nil, err
	}
	src, err := newSource(create)
	if err != nil {
		return nil, err
	}
	window, err := windowOf(s.view, src)
	if err != nil {
		return nil, err
	}
	root := mapping(s.view, "", text(s.view.Name, "name", name), text(s.view, "nulls", "sql"), tall(list(create, "sources", src.node)), window)
	if err := addSelect(root, s.view.Select, src); err != nil {
		return nil, err
	}
	if err := s.addSinks(root); err != nil {
		return nil, err
	}
	if err := setOptions(root, s.view.Options, viewSays); err != nil {
		return nil, err
	}
	if window.part("global") != nil && len(window.parts) == 1 && s.sinks != nil {
		window.add(text(s.view, "every", "1s"))
	}
	src.node.order("topic", "format", "*", "columns", "not_null", "time", "out_of_orderness", "where", "process", "key", "aggregates")
	root.order("name", "nulls", "sources", "window", "*", "derive", "having", "show", "emit", "side_outputs")
	return root, nil
}

// read returns the source that the view reads.
func (s *script) read() (*sql.CreateSource, error) {
	from := s.view.Select.From
	if from == nil {
		return nil, sql.Errorf(s.view.Select, sql.Syntax, "FROM and the name of a source", "the view reads nothing")
	}
	if from.Schema.Text != "" {
		return nil, sql.Errorf(from.Schema, sql.Unsupported, "the source's name alone", "sources have no schemas")
	}
	var read *sql.CreateSource
	var names []string
	for _, c := range s.sources {
		if names = append(names, c.Name.Text); read == nil && c.Name.Text == from.Name.Text {
			read = c
		}
	}
	if read == nil {
		return nil, sql.Errorf(from.Name, sql.UnknownTable, "CREATE SOURCE "+from.Name.Written+" (...) WITH (format = 'json') in this file",
			"unknown source %q%s", from.Name.Text, strict.DidYouMean(from.Name.Text, names))
	}
	for _, c := range s.sources {
		if c != read {
			return nil, sql.Errorf(c, sql.Unsupported, "one source, which the view reads; CREATE SINK says where rows go", "a second source is not supported")
		}
	}
	return read, nil
}

func (s *script) addSinks(root *node) error {
	if s.sinks == nil {
		return nil
	}
	sinks := tall(list(s.sinks[0], "sinks"))
	for _, c := range s.sinks {
		if c.From.Text != s.view.Name.Text {
			return sql.Errorf(c.From, sql.UnknownTable, "FROM "+s.view.Name.Written, "%q is not the view of this file", c.From.Text)
		}
		sink := tall(mapping(c, ""))
		if err := setOptions(sink, c.Options, nil); err != nil {
			return err
		}
		if len(sink.parts) != 1 || sink.parts[0].kind != mappingKind {
			return sql.Errorf(c, sql.WrongValue, "options that all begin with one of files, kafka, postgres and webhook: WITH (kafka.topic = 'out')",
				"the sink's options don't say what kind it is")
		}
		sinks.add(sink)
	}
	root.add(tall(mapping(sinks, "emit", sinks)))
	return nil
}
