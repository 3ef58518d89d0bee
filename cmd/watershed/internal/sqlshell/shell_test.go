package sqlshell

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sql/query"
)

type relations []query.Relation

func (r relations) Relations(context.Context) ([]query.Relation, error) { return r, nil }

func TestAScriptPrintsRowsUpToItsFirstFailure(t *testing.T) {
	columns := []query.Column{{Name: "n", Type: sqltype.Type{Kind: sqltype.Int}}}
	source := relations{
		{Name: "a-job", Columns: columns, Scan: func(_ context.Context, s query.Scan) error {
			s.Notice("a region is missing")
			return errors.Join(s.Row([]crdt.Value{crdt.Int(1)}), s.Row([]crdt.Value{crdt.Int(2)}))
		}},
		{Name: "a-pipe", NoRows: "a pipe has no rows"},
		{Name: "a-job_table", Table: true, Columns: columns},
		{Name: "cut", Table: true, Columns: columns, Scan: func(_ context.Context, s query.Scan) error {
			return errors.Join(s.Row([]crdt.Value{crdt.Int(1)}), errors.New("the node is gone"))
		}},
	}
	for script, want := range map[string]string{
		"SELECT sum(n) AS s FROM a_job; SELECT 7 AS x": "s\n3\nwatershed: warning: a region is missing\nx\n7\n",
		"\\dt\n\\d a_job_table\n\\q\nSELECT 1":         "name,kind\na-job,job\na-job_table,table\ncut,table\ncolumn,type\nn,bigint\n",
		"\nSELECT 1 AS x; SELECT m FROM cut; SELECT 2": "x\n1\nfailed: 2:23: ",
		"SELECT n FROM cut":                            "n\n1\nfailed: the node is gone",
		`\d a-pipe`:                                    "failed: a pipe has no rows",
		`\d cutt`:                                      `failed: relation "cutt" does not exist (did you mean "cut"?)`,
		`\x`:                                           `failed: unknown command \x`,
		"CREATE SINK FROM v":                           "failed: 1:1: CREATE is not run here",
		"SELECT n FROM cut WHERE n = $1":               "failed: 1:1: parameters",
	} {
		var out strings.Builder
		shell := Shell{Format: output.CSV, Stdout: &out, Stderr: &out, Connect: func(context.Context) (query.Source, error) { return source, nil }}
		err := shell.Script(t.Context(), strings.NewReader(script))
		if err != nil {
			out.WriteString("failed: " + err.Error())
		}
		if got := out.String(); got != want && (err == nil || !strings.Contains(want, "failed") || !strings.HasPrefix(got, want)) {
			t.Errorf("%q prints %q, want %q", script, got, want)
		}
	}
}
