package sql

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestASessionHasStatementsThatAFileLacks(t *testing.T) {
	for text, want := range map[string]string{
		"DROP MATERIALIZED VIEW IF EXISTS a, public.b CASCADE": "DropObjects{Kind:materialized view Names:[a b] IfExists:true Cascade:true}",
		"drop function f(int, text) restrict":                  "DropObjects{Kind:function Names:[f]}",
		"SHOW SINKS":                                           "ShowObjects{Kind:sink}",
		"SHOW CREATE SOURCE s":                                 "ShowObjects{Kind:source Name:s}",
		"SHOW TABLES":                                          "ShowObjects{Kind:table OfJobs:Select{",
		"SHOW CREATE MATERIALIZED VIEW v":                      "Select{",
		"SHOW search_path":                                     "Show{Name:search_path}",
		"DESCRIBE v":                                           "Select{",
		"EXPLAIN MATERIALIZED VIEW v":                          "Explain{Running:v}",
		"EXPLAIN ANALYZE SELECT 1":                             "1:9: an option of EXPLAIN is not supported",
		"DROP INDEX i":                                         "1:6: syntax error",
		"CREATE TEMP VIEW v AS SELECT 1":                       "1:8: CREATE TEMPORARY is not supported",
		"CREATE OR REPLACE VIEW IF NOT EXISTS v AS SELECT 1":   "1:24: OR REPLACE and IF NOT EXISTS exclude",
		"FROBNICATE":                                           `1:1: syntax error at or near "FROBNICATE"; expected a statement such as SELECT or SHOW`,
	} {
		statements, err := ParseCommands(text)
		got := fmt.Sprint(err)
		if err == nil {
			got = show(reflect.ValueOf(statements[0]))
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s gives %s; want %s", text, got, want)
		}
	}
}

func TestADefinitionHasTheTextOfAFileAndThePlacesOfItsSession(t *testing.T) {
	const text = "SELECT 'é'; create or replace\n view v AS SELECT 'ü',\n  wrong FROM \"s\" ; EXPLAIN SELECT wrong FROM s"
	statements, err := ParseCommands(text)
	if err != nil {
		t.Fatal(err)
	}
	view, query := statements[1].(*Define), statements[2].(*Explain).Of
	if want := "CREATE view v AS SELECT 'ü',\n  wrong FROM \"s\""; view.Text != want || !view.OrReplace {
		t.Errorf("the view is %+v", view)
	}
	for _, at := range []int{view.Character(2, 3), query.Character(1, strings.Index(query.Text, "wrong")+1)} {
		if at == 0 || !strings.HasPrefix(string([]rune(text)[at-1:]), "wrong") {
			t.Errorf("the column is at %d", at)
		}
	}
	if view.Character(1, 1) != 0 || view.Character(3, 1) != 0 {
		t.Error("what the client has not written has a place")
	}
}

func FuzzParseCommands(f *testing.F) {
	f.Add("CREATE OR REPLACE SINK s FROM v WITH (kafka.topic = E'é\\n'); DROP SOURCE a CASCADE; SHOW CREATE TABLE t")
	f.Add("EXPLAIN SELECT \"a\"\"b\" FROM s; DESCRIBE \"it's\"")
	f.Fuzz(func(t *testing.T, text string) {
		statements, _ := ParseCommands(text)
		for _, s := range statements {
			if d, ok := s.(*Define); ok {
				if inFile, err := Parse(d.Text); err != nil || len(inFile) != 1 {
					t.Errorf("a file can't have %q: %v", d.Text, err)
				}
			}
		}
	})
}

func TestADefinitionKeepsItsPlacesWithOneMoreOption(t *testing.T) {
	for written, want := range map[string]string{
		"MATERIALIZED VIEW v AS":                     "MATERIALIZED VIEW v WITH (z = 'it''s') AS",
		"MATERIALIZED VIEW \"é as\" (a) /* as */ AS": "MATERIALIZED VIEW \"é as\" (a) /* as */ WITH (z = 'it''s') AS",
		"MATERIALIZED VIEW v WITH (ttl = '1h') AS":   "MATERIALIZED VIEW v WITH (z = 'it''s', ttl = '1h') AS",
		"SINK p WITH (kafka.topic = 'p') AS":         "SINK p WITH (z = 'it''s', kafka.topic = 'p') AS",
	} {
		const query = " SELECT wrong AS a FROM s"
		text := "SELECT 1; CREATE OR REPLACE " + written + query
		statements, err := ParseCommands(text)
		if err != nil {
			t.Fatal(err)
		}
		d := statements[1].(*Define).WithOption("z", "it's")
		characterOf := func(text string) int { return len([]rune(text[:strings.Index(text, "wrong")])) + 1 }
		if at := d.Character(1, characterOf(d.Text)); d.Text != "CREATE "+want+query || at != characterOf(text) {
			t.Errorf("%s becomes %s, with its mistake at %d", text, d.Text, at)
		}
	}
}

func TestExplainReadsASelectAsAQueryAndAsAView(t *testing.T) {
	for text, isView := range map[string]bool{"SELECT n FROM s": true, "WITH RECURSIVE r AS (SELECT 1) SELECT * FROM r": false} {
		statements, err := ParseCommands("EXPLAIN " + text + "; SELECT 1")
		if err != nil || len(statements) != 2 {
			t.Fatalf("%s: %d statements, %v", text, len(statements), err)
		}
		if e := statements[0].(*Explain); e.Query == nil || (e.Of != nil) != isView || (e.NoView == nil) != isView {
			t.Errorf("%s: %+v", text, e)
		}
	}
}
