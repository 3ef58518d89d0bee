package sqljob

import (
	"cmp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// script has the statements of a file.
type script struct {
	version   scalar.Version
	relations []sql.Statement // sources and plain views
	view      *sql.CreateView // the materialized one
	pipe      *sql.CreateSink // the one with a query
	sinks     []*sql.CreateSink
}

const viewExample = "CREATE MATERIALIZED VIEW name AS SELECT ..."

// translate returns the file of the job or pipe in a text. An error is an *sql.Error.
func translate(v scalar.Version, text string) (*node, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, err
	}
	s := script{version: v}
	for _, statement := range statements {
		if err := s.add(statement); err != nil {
			return nil, err
		}
	}
	switch {
	case s.pipe != nil:
		return s.pipeFile()
	case s.view != nil:
		return s.jobFile()
	}
	return nil, sql.Errorf(sql.Pos{Line: 1, Column: 1}, sql.Syntax, viewExample, "the file has no materialized view")
}

func (s *script) add(statement sql.Statement) error {
	second := s.view != nil || s.pipe != nil
	switch st := statement.(type) {
	case *sql.CreateSource:
		s.relations = append(s.relations, st)
		return nil
	case *sql.CreateSink:
		if st.Select == nil {
			s.sinks = append(s.sinks, st)
			return nil
		}
		s.pipe = st
	case *sql.CreateView:
		if !st.Materialized {
			s.relations = append(s.relations, st)
			return nil
		}
		s.view = st
	case *sql.Select:
		return sql.Errorf(st, sql.Unsupported, viewExample+"; `watershed sql` reads rows", "a SELECT alone is no job")
	default:
		return sql.Errorf(st, sql.Unsupported, "CREATE SOURCE, CREATE MATERIALIZED VIEW or CREATE SINK, with settings in WITH (...)",
			"this statement has no meaning in a job's file")
	}
	if second {
		return sql.Errorf(statement, sql.Unsupported, "a file for each; CREATE VIEW without MATERIALIZED names a step on the way",
			"a second job or pipe is not supported")
	}
	return nil
}

// nameNode returns the name of a job or pipe. SQL has no dashes in plain names, and a job's name has no underscores.
func nameNode(what string, n sql.Name) (*node, error) {
	name := strings.ReplaceAll(n.Text, "_", "-")
	if !strict.IsName(name) {
		return nil, sql.Errorf(n, sql.WrongValue, "lower-case letters, digits and _, at most 63", "the %s is named %q", what, strict.Shorten(n.Text))
	}
	return text(n, "name", name), nil
}

func (s *script) jobFile() (*node, error) {
	name, err := nameNode("view", s.view.Name)
	if err != nil {
		return nil, err
	}
	stages, err := stagesOf(s, s.view.Select, false)
	if err == nil && s.version >= scalar.Corrected && refineEventTimes(stages) {
		stages, err = stagesOf(s, s.view.Select, false)
	}
	if err != nil {
		return nil, err
	}
	last := stages[len(stages)-1]
	root := last.node
	root.Pos = s.view.Pos
	root.add(name, text(s.view, "nulls", "sql"))
	if len(stages) > 1 {
		root.add(tall(mapping(s.view, "stages", lists.Map(stages[:len(stages)-1], func(s *stage) *node { return s.node })...)))
	}
	if err := cmp.Or(s.addSinks(root), setViewOptions(stages, s.view.Options)); err != nil {
		return nil, err
	}
	// The job file has this default only where there are stages or a select.
	if w := root.part("window"); len(stages) == 1 && last.grouped && last.windows == nil && len(w.parts) == 1 && s.sinks != nil {
		w.add(text(s.view, "every", "1s"))
	}
	if s.version >= scalar.Corrected {
		followZone(stages)
	}
	for _, s := range stages {
		s.placeByStart()
		s.node.order("name", "nulls", "stages", "sources", "join", "over", "window", "select", "*", "derive", "having", "show", "emit", "side_outputs")
	}
	return root, nil
}

func (s *script) pipeFile() (*node, error) {
	name, err := nameNode("sink", s.pipe.Name)
	if err != nil {
		return nil, err
	}
	if s.sinks != nil {
		return nil, sql.Errorf(s.sinks[0], sql.Unsupported, sourcemap.ViewAndSink, "a second sink of a pipe is not supported")
	}
	stages, err := stagesOf(s, s.pipe.Select, true)
	if err != nil {
		return nil, err
	}
	only := stages[0]
	from := only.in.node
	from.name, from.parts = "from", lists.Filter(from.parts, func(n *node) bool { return n.name != "time" && n.name != "out_of_orderness" })
	root := mapping(s.pipe, "", name, text(s.pipe, "nulls", "sql"), from, only.node.part("select"))
	if err := setOptions(root, s.pipe.Options, sourcemap.PipeSays); err != nil {
		return nil, err
	}
	to := root.part("kafka")
	if to == nil {
		return nil, sql.Errorf(s.pipe, sql.WrongValue, "WITH (kafka.topic = 'NAME') after its name", "the sink has no topic")
	}
	to.name = "to"
	return root, nil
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
			return sql.Errorf(c, sql.WrongValue, "options that all begin with one of files, kafka, postgres, pulsar, valkey and webhook: WITH (kafka.topic = 'out')",
				"the sink's options don't say what kind it is")
		}
		sinks.add(sink)
	}
	root.add(tall(mapping(sinks, "emit", sinks)))
	return nil
}
