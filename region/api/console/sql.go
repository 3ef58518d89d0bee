package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/remote"
	"github.com/watershed-db/watershed/processor/sqljob"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	sqlPath = Prefix + "sql"
	sqlWait = time.Minute // as job apply waits

	// textsAtOnce bounds the texts that a node parses or runs for its pages. Each has bounds of its own.
	textsAtOnce = 4
	resultRows  = 1000
	resultBytes = 1 << 20 // of a result's cells, each counted as at least cellMarkup
	cellMarkup  = 32
	savedBytes  = 4 << 20 // of a result as CSV

	listedRelations = 100
	listedColumns   = 50
)

// sqlPage is the data of sql.html: the editor's text, and what has come of it.
type sqlPage struct {
	Text     string
	Edited   string    // what the editor has, if that is not the text that is run
	lines    []string  // of the text as findings quote it
	Findings []finding // errors and warnings, at their places
	Notices  []badge
	Result   *queryResult
	Checked  *checkedText
	saved    []byte      // the result as CSV, if that was asked for
	regional atomic.Bool // the query has read a regional job

	Relations   []query.Relation
	More        int    // relations that are not listed
	NoRelations string // why there are none
}

type queryResult struct {
	Grid grid
	Cut  bool // the query has more rows
	Took int64
}

// examples are texts to start from, by their names in links.
var examples = map[string]string{
	"sql": `CREATE SOURCE orders (
  ordered_at TIMESTAMP, country TEXT, price DECIMAL(10,2),
  WATERMARK FOR ordered_at AS ordered_at - INTERVAL '5' SECOND
) WITH (topic = 'orders', format = 'json');

CREATE MATERIALIZED VIEW takings AS
SELECT window_start, country, count(*) AS orders, sum(price) AS total
FROM TUMBLE(orders, ordered_at, INTERVAL '1' MINUTE)
GROUP BY window_start, country;
`,
	"yaml": `name: takings
sources:
  - topic: orders
    format: json
    time: ordered_at
    out_of_orderness: 5s
    key: [country]
    aggregates:
      orders: count()
      total: sum(decimal(price, 2))
window: {tumbling: 1m}
`,
}

// loadSQL shows the editor. A link can fill it, but runs only a plain read of one relation.
func loadSQL(v *visit) (view, error) {
	p := &sqlPage{Text: examples[v.Form.Get("example")]}
	if name := v.Form.Get("job"); name != "" {
		answer, err := v.showJob(v.ctx, name)
		if err != nil {
			return view{}, err
		}
		if len(answer.GetJob().GetFile()) == 0 {
			return view{}, status.Errorf(codes.PermissionDenied, "Viewing the job file of %s requires the reader role on that job.", name)
		}
		p.Text = cmp.Or(answer.GetJob().GetSql(), string(answer.GetJob().GetFile()))
		p.checkCharacters()
	} else if name := v.Form.Get("from"); name != "" {
		p.Text = fmt.Sprintf("SELECT *\nFROM \"%s\"\nLIMIT 100", strings.ReplaceAll(name, `"`, `""`))
		return p.run(v)
	}
	return p.view(v), nil
}

func runSQL(v *visit) (view, error) {
	p := &sqlPage{Text: strings.ReplaceAll(v.PostForm.Get("text"), "\r\n", "\n")}
	if shown := v.PostForm.Get("save"); shown != "" { // the text may have been edited since it gave the rows on the page
		p.Edited, p.Text = p.Text, strings.ReplaceAll(shown, "\r\n", "\n")
	}
	return p.run(v)
}

func (p *sqlPage) view(v *visit) view {
	ctx, cancel := context.WithTimeout(v.ctx, partWait)
	defer cancel()
	all, err := remote.New(v.api).Relations(ctx)
	if err != nil {
		p.NoRelations = status.Convert(err).Message()
	}
	all = lists.Filter(all, func(r query.Relation) bool { return r.NoRows == "" })
	p.Relations = all[:min(len(all), listedRelations)]
	p.More = len(all) - len(p.Relations)
	return view{Title: "SQL", Lead: "Read rows with a SELECT, or check a job in SQL or YAML.", Data: p, Still: true}
}

// Columns returns those of a relation that are listed.
func (*sqlPage) Columns(r query.Relation) []query.Column {
	return r.Columns[:min(len(r.Columns), listedColumns)]
}

// run reads the rows of a query, or checks a job and applies it if asked. What is wrong with the text is part of the page.
func (p *sqlPage) run(v *visit) (view, error) {
	var err error
	select {
	case v.texts <- struct{}{}:
		defer func() { <-v.texts }()
		err = p.runText(v)
	case <-v.ctx.Done():
		err = fmt.Errorf("this node is already running %d other console queries: try again later", textsAtOnce)
	}
	if status.Code(err) == codes.Unauthenticated {
		return view{}, err
	}
	if p.saved != nil {
		file := view{csv: p.saved}
		if p.regional.Load() {
			file.region = v.who.GetRegion()
		}
		return file, nil
	}
	if err != nil {
		p.report(critical, status.Convert(err).Message())
	}
	return p.view(v), nil
}

func (p *sqlPage) runText(v *visit) error {
	if len(p.Text) > sql.MaxBytes {
		return fmt.Errorf("the SQL text has %s, and the limit is %s", size(len(p.Text)), size(sql.MaxBytes))
	}
	if !p.checkCharacters() {
		return nil
	}
	if sqljob.IsYAML([]byte(p.Text)) {
		return p.checkJob(v, ".yaml")
	}
	if dialect.IsScript(p.Text) {
		return p.checkJob(v, ".sql")
	}
	statements, err := sql.Parse(p.Text)
	if err != nil {
		return err
	}
	if len(statements) == 0 {
		return errors.New("the SQL text contains no statement: enter a SELECT query or a job definition")
	}
	switch first := statements[0].(type) {
	case *sql.CreateSource, *sql.CreateView, *sql.CreateSink, *sql.CreateFunction:
		return p.checkJob(v, ".sql")
	case *sql.Select:
		if len(statements) > 1 {
			return sql.Errorf(statements[1], sql.Unsupported, "one SELECT", "a second statement is not run")
		}
		return p.query(v, first)
	case *sql.Subscribe:
		return sql.Errorf(first, sql.Unsupported, "SELECT", "SUBSCRIBE is only for the SQL port")
	case *sql.Copy:
		return sql.Errorf(first, sql.Unsupported, "SELECT, whose result this page can save", "COPY is only for the SQL port")
	default:
		return sql.Errorf(first, sql.Unsupported, "SELECT, or a job", "the console does not support settings or transactions")
	}
}

// checkCharacters reports whether the editor will send the text back as it is. Pages replace characters that can't be seen, and a job
// that is applied with their replacements would mean something else.
func (p *sqlPage) checkCharacters() bool {
	for i, line := range strings.Split(p.Text, "\n") {
		for column, r := range []rune(line) {
			if visible(r) != r {
				p.report(critical, fmt.Sprintf("%d:%d: the editor can't keep the character %U; use the command line for this text", i+1, column+1, r))
				return false
			}
		}
	}
	return true
}

func (p *sqlPage) query(v *visit, statement *sql.Select) error {
	defer v.node.Running.BeginSQL(v.who.GetName(), v.RemoteAddr, p.Text)()
	began := time.Now()
	here := func(context.Context, *watershedv1.Selection) (grpc.ClientConnInterface, string, error) {
		p.regional.Store(true)
		return v.api, v.who.GetRegion(), nil // a node has only its own region's rows
	}
	q, err := query.Prepare(v.ctx, remote.NewLocating(v.api, here), statement, nil)
	if err != nil {
		return err
	}
	if len(q.Params) > 0 {
		return sql.Errorf(statement, sql.Unsupported, "constants in their place", "parameters such as $1 are not supported in the console")
	}
	session := query.Session{
		User: cmp.Or(v.who.GetName(), "watershed"), Database: "watershed", Version: "Watershed " + v.who.GetVersion(), Now: began,
		Notice: func(text string) { p.Notices = append(p.Notices, badge{warning, sentence(text)}) },
	}
	names := lists.Map(q.Columns, func(c query.Column) string { return c.Name })
	if rows := q.Rows(v.ctx, session, nil); v.PostForm.Has("save") {
		err = p.save(names, rows)
	} else {
		err = p.show(names, rows, began)
	}
	if err != nil && v.ctx.Err() != nil {
		return errors.New("the query did not finish within a minute: narrow it, or run it with watershed sql")
	}
	return err
}

func (p *sqlPage) show(names []string, rows iter.Seq2[[]crdt.Value, error], began time.Time) error {
	r := &queryResult{Grid: grid{Label: "Result", Columns: lists.Map(names, func(name string) gridColumn { return gridColumn{Name: name} })}}
	used := 0
	for row, err := range rows {
		if err != nil {
			return err
		}
		r.Cut = len(r.Grid.Rows) == resultRows || used >= resultBytes
		if r.Cut {
			break
		}
		r.Grid.add(lists.Map(row, func(value crdt.Value) gridCell {
			c := valueCell(value)
			used += max(len(c.Text), cellMarkup)
			return c
		}))
	}
	r.Took, p.Result = time.Since(began).Milliseconds(), r
	return nil
}

// save keeps all rows or none, since a file can't say that it lacks some.
func (p *sqlPage) save(names []string, rows iter.Seq2[[]crdt.Value, error]) error {
	var file bytes.Buffer
	out := output.NewValues(&file, output.CSV, names)
	for row, err := range rows {
		if err != nil {
			return err
		}
		if err := out.Add(row); err != nil {
			return err
		}
		if file.Len() > savedBytes {
			return fmt.Errorf("the result has more than %s: narrow the query, or save it with watershed sql --output csv", size(savedBytes))
		}
	}
	if err := out.Close(); err != nil {
		return err
	}
	p.saved = file.Bytes()
	return nil
}
