package console

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const citiesPipe = `name: cities
from: {topic: rides, format: json}
select: {city: city}
to: {topic: cities}
`

var applyButton = regexp.MustCompile(`name="apply" value="(\w+)"`)

// sumOf checks a text, and returns what its button Apply sends.
func (a *jobAPI) sumOf(text string) string {
	a.t.Helper()
	m := a.page(sqlPath, "text", text)
	found := applyButton.FindStringSubmatch(m.html)
	if found == nil {
		a.t.Fatalf("there is no button: %s", m.text("main"))
	}
	return found[1]
}

func TestAQueryShowsItsRows(t *testing.T) {
	a := newJobAPI(t)
	a.rows, a.row = 3, func(i int) *watershedv1.Row { return fareRow(i, []string{"Lima", "Oslo"}[i%2], crdt.Int(1)) }
	a.page(sqlPath, "text", "SELECT city, count(*) AS windows, NULL AS no\r\nFROM fares GROUP BY 1 ORDER BY 1;").says("2 rows", "city windows no Lima 2 null Oslo 1 null")
	a.page(sqlPath+"?from=fares").says(`FROM "fares"`, "3 rows", "fares window_start timestamp")
}

func TestAResultIsCutInRowsAndInBytes(t *testing.T) {
	a, row := newJobAPI(t), fareRow(1, strings.Repeat("x", 5000), crdt.Int(1))
	a.rows, a.row = 20_000, func(int) *watershedv1.Row { return row }
	if a.page(sqlPath, "text", "SELECT n FROM fares").says("The first 1,000 rows", "There are more"); a.sent > resultRows+1 {
		t.Fatalf("it has read %d rows", a.sent)
	}
	a.page(sqlPath, "text", "SELECT "+strings.Repeat("city, ", 99)+"city FROM fares").says("The first 35 rows").within(2 * resultBytes)
}

func TestAResultIsSavedWholeOrNotAtAll(t *testing.T) {
	a, row := newJobAPI(t), fareRow(1, strings.Repeat("x", 5000), crdt.Int(7))
	a.rows = resultRows + 1
	a.row = func(int) *watershedv1.Row { return row }
	got := a.post(sqlPath, url.Values{"text": {"SELECT n, '=1+1' AS sum FROM fares"}, "save": {""}})
	if got.html != "n,sum\n"+strings.Repeat("7,'=1+1\n", a.rows) || !strings.HasPrefix(got.Header.Get("Content-Disposition"), "attachment") {
		t.Errorf("%v %.100q", got.Header, got.html)
	}
	a.page(sqlPath, "text", "SELECT city FROM fares", "save", "").says("narrow the query, or save it with")
}

func TestASavedResultOfARegionalJobNamesItsRegion(t *testing.T) {
	for want, regional := range map[string]*watershedv1.Regional{`attachment; filename="result.csv" `: nil, `attachment; filename="result-eu.csv" eu`: {}} {
		a := newJobAPI(t)
		a.job.Regional = regional
		a.answer("OverviewService/Caller", &watershedv1.CallerResponse{Region: "eu"})
		saved := a.post(sqlPath, url.Values{"text": {"SELECT n FROM fares"}, "save": {""}})
		if got := saved.Header.Get("Content-Disposition") + " " + saved.Header.Get("Watershed-Region"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestErrorsStandAtTheirPlaces(t *testing.T) {
	for text, want := range map[string][2]string{
		"SELECT 'é',\n  citty FROM fares": {"Line 2, column 3:", "  <mark>citty</mark> FROM fares"},
		"SELECT 'é' + ":                   {"Line 1, column", "<mark>"},
		"SELECT 1; SELECT 2":              {"a second statement is not run", "1; <mark>SELECT</mark> 2"},
		"SELECT $1":                       {"are not supported in the console", "<mark>SELECT</mark>"},
		"BEGIN":                           {"does not support settings or transactions", "<mark>BEGIN</mark>"},
		strings.Replace(examples["sql"], "sum(price)", "sum(pric)", 1): {"Line 7, column 55:", "sum(<mark>pric</mark>)"},
		strings.Replace(examples["sql"], "'json'", "'jason'", 1):       {"Line 4, column", "<mark>"},
		strings.Replace(examples["yaml"], "format", "fromat", 1):       {"Line 4, column 5:", "    <mark>fromat</mark>: json"},
		"SELECT " + strings.Repeat("1 + ", 500) + "oops":               {"Line 1, column 2008:", "<mark>oops</mark>"},
		" ":                                     {"contains no statement", ""},
		strings.Repeat(" ", 1<<20) + "SELECT 1": {"the limit is 1 MiB", ""},
	} {
		m := newJobAPI(t).page(sqlPath, "text", text).says(want[0]).lacks("Apply")
		if !strings.Contains(m.html, want[1]) {
			t.Errorf("%.80q: the page lacks %s", text, want[1])
		}
	}

	a := newJobAPI(t) // the node finds what the console can't
	a.answer("JobService/Validate", &watershedv1.ValidateJobResponse{Problems: []string{"text.sql:6:1: the name is taken", "text.sql: no log"}})
	a.page(sqlPath, "text", examples["sql"]).says("Line 6, column", ": the name is taken No log").lacks("Apply")
}

func TestACheckedJobIsAppliedAsTheCommandDoes(t *testing.T) {
	for _, c := range []struct{ text, command, method, file string }{
		{examples["sql"], "job apply takings.sql", "JobService/Apply", examples["sql"]},
		{examples["yaml"], "job apply takings.yaml", "JobService/Apply", examples["yaml"]},
		{"---\n# A pipe.\n" + citiesPipe, "pipe apply cities.yaml", "PipeService/Apply", "---\n# A pipe.\n" + citiesPipe},
	} {
		a, typed := newJobAPI(t), strings.ReplaceAll(c.text, "\n", "\r\n")
		a.answer(c.method, &watershedv1.ApplyJobResponse{Changed: true, Missing: []string{"west"}})
		if a.page(sqlPath, "text", typed).says("Valid", "watershed "+c.command); a.called(c.method) != nil {
			t.Errorf("%s: checking has applied it", c.command)
		}
		a.page(sqlPath, "text", typed, "apply", a.sumOf(typed)).says("is applied. Not yet in west")
		if got := a.called(c.method)[0].(*watershedv1.ApplyJobRequest).GetFile(); string(got) != c.file {
			t.Errorf("%s: the node gets\n%s", c.command, got)
		}
		a.fail(c.method, codes.FailedPrecondition, "it is already running, and this change affects its results")
		a.page(sqlPath, "text", typed, "apply", a.sumOf(typed)).says("It is already running, and this change affects its results").lacks("is applied")
		a.answer("OverviewService/Caller", &watershedv1.CallerResponse{Role: "reader"})
		a.page(sqlPath, "text", typed).says("Valid", "may not apply it").lacks("Apply ")
	}
}

func TestTheJobsOfOneTextAreAppliedInOneCall(t *testing.T) {
	a, text := newJobAPI(t), examples["sql"]+"CREATE MATERIALIZED VIEW all_orders AS SELECT count(*) FROM orders"
	a.answer("JobService/Apply", &watershedv1.ApplyJobResponse{Results: []*watershedv1.ApplyJobResponse{{}, {Changed: true}}})
	a.page(sqlPath, "text", text).says("The job takings", "The job all-orders", "Apply all 2")
	a.page(sqlPath, "text", text, "apply", a.sumOf(text)).says("takings is already running with this definition. The job all-orders is applied.", "Go to all-orders")
}

func TestATextThatWasEditedAfterItsCheckIsNotApplied(t *testing.T) {
	a := newJobAPI(t)
	a.page(sqlPath, "text", faresFile, "apply", a.sumOf(examples["yaml"])).says("nothing was applied", "Apply fares")
	if r := a.called("JobService/Apply"); r != nil {
		t.Errorf("it has applied %v", r)
	}
}

func TestATextThatTheEditorWouldChangeIsRefused(t *testing.T) {
	text := strings.Replace(faresFile, "key:", "where: \"city != '\u200f'\", key:", 1)
	newJobAPI(t).page(sqlPath, "text", text).says("Line 2, column 67: the editor can't keep the character U+200F").lacks("Apply")
}

func TestAJobFromAPageReadsNoFileOfTheNode(t *testing.T) {
	t.Chdir(t.TempDir())
	const schema = `{"type": "record", "name": "confidential", "fields": [{"name": "ts", "type": "string"}, {"name": "city", "type": "string"}]}`
	if err := os.WriteFile("ride.avsc", []byte(schema), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		strings.Replace(faresFile, "format: json", "format: avro, schema: ride.avsc", 1),
		strings.Replace(examples["sql"], "format = 'json'", "format = 'avro', schema = 'ride.avsc'", 1),
	} {
		newJobAPI(t).page(sqlPath, "text", text).says(`there is no file "ride.avsc"`, "The console reads no files").lacks("confidential")
	}
}

func TestAScriptIsCheckedAndNoExcerptHasItsPassword(t *testing.T) {
	const script = `SET 'parallelism.default' = '2';
CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'properties.sasl.password' = 'hunter2');
SELECT n FROM t`
	newJobAPI(t).page(sqlPath, "text", script).says("Valid", "t-query")
	p := &sqlPage{Text: script}
	p.report(warning, "text.sql:3:1: a warning")
	if shown := fmt.Sprint(p.Findings); strings.Contains(shown, "hunter2") || !strings.Contains(shown, "sasl.password") {
		t.Errorf("the findings are %s", shown)
	}
}

func TestATextWaitsWhileTheNodeRunsTooManyOthers(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end()
	v := &visit{Request: httptest.NewRequest(http.MethodPost, sqlPath, nil), ctx: ended, api: newJobAPI(t), shared: &shared{texts: make(chan struct{}, 1)}}
	v.texts <- struct{}{}
	p := &sqlPage{Text: "SELECT 1"}
	if _, err := p.run(v); err != nil || p.Result != nil || len(p.Findings) != 1 || !strings.Contains(p.Findings[0].Text, "try again later") {
		t.Errorf("%v: %+v", err, p)
	}
}

func FuzzFindings(f *testing.F) {
	f.Add("SELECT é\nFROM", "text.sql:2:9: oops\n99999999999999999999:0: far")
	f.Fuzz(func(t *testing.T, text, message string) {
		p := &sqlPage{Text: text}
		if p.report(critical, message); len(p.Findings) != strings.Count(message, "\n")+1 {
			t.Errorf("%d findings", len(p.Findings))
		}
	})
}
