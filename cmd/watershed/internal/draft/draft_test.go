package draft

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sqljob"
)

func drafted(sample string, text Text, o Options) (*Sample, *Job, error) {
	text.Name, o.Name, o.Topic = "sample", "first", "events"
	s, err := text.Read([]byte(sample))
	if err != nil {
		return nil, nil, err
	}
	j, err := s.Draft(o)
	return s, j, err
}

// run runs a job over its sample, and returns what became of the records.
func run(t *testing.T, dir string, j *Job, sample string) (bounded.Stats, error) {
	parsed, err := job.LoadJob("first.yaml", j.Text)
	if err != nil {
		return bounded.Stats{}, err
	}
	path := filepath.Join(dir, "sample")
	if err := os.WriteFile(path, []byte(sample), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := bounded.New(bounded.Config{Job: parsed, Inputs: []bounded.Input{{Region: "local", Topic: "events", File: path}}, RecordTime: log.NoTimestamp})
	if err != nil {
		return bounded.Stats{}, err
	}
	return r.Read(t.Context())
}

// lines returns a line for each value, which stands for the @ of a pattern.
func lines(pattern string, values ...string) (text string) {
	for _, v := range values {
		text += strings.ReplaceAll(pattern, "@", v) + "\n"
	}
	return text
}

var drafts = map[string]struct {
	sample  string
	text    Text
	options Options
	want    []string // in the job or its notes
	invalid uint64
}{
	"ISO 8601": {
		sample: `{"id":"a1","at":"2026-03-01T09:00:00Z","city":"Bern","userId":7,"fare":9.5}` + "\n" +
			`{"id":"a2","at":"2026-03-01T09:00:40Z","city":"Bern","userId":7,"fare":3}` + "\n" +
			`{"id":"a3","at":"2026-03-01T09:00:28Z","city":"Chur","userId":8,"fare":null}`,
		want: []string{"time: {field: at}", "out_of_orderness: 30s", "key: [city]", `sum_fare: "sum(decimal(fare, 2))"`, "distinct_user_id: approx_distinct(userId)", "tumbling: 1m"},
	},
	"a table's changes": {
		sample: lines(`{"payload":{"op":"@","before":{"id":1},"after":{"id":1,"key":"a","balance":0.5},"source":{"ts_ms":1772355600000}}}`, "c", "u", "d"),
		want:   []string{"envelope: debezium", "key: [id]", `balance: "decimal(balance, 2)"`, "the_key: key"},
	},
	"a table of keys":        {sample: `{"op":"r","after":{"a":1,"b":2}}`, options: Options{Key: []string{"a", "after.b"}}, want: []string{"key: [a, b]"}},
	"money and degrees":      {sample: "at,price,heat\n2026-03-01,1.799,21.50\n", want: []string{"price: decimal(3)", "heat: float"}},
	"computed money":         {sample: `{"at":"2026-03-01","fee":0.30000000000000004}`, want: []string{"sum(float(fee))"}},
	"hours as integers":      {sample: `{"hour":2026030109}`, options: Options{Layout: "2006010215"}, want: []string{"is 2026-03-01T09:00:00.000Z"}},
	"a day beside a time":    {sample: `{"date":20260301,"ts":1772355600}`, want: []string{"field: ts"}},
	"a customer's number":    {sample: `{"ts":1772355600,"customer":7,"price":1}`, want: []string{"count()\n      sum_price"}},
	"a text among numbers":   {sample: "at,price\n" + lines("2026-03-01,@", "1.5", "2", "#REF!"), want: []string{`price is not added up, since it has "#REF!"`}},
	"seconds":                {sample: `{"ts":1772355600.5}`, want: []string{"{field: ts, unit: s}", "key: []"}},
	"milliseconds as text":   {sample: `{"ts":"1772355600000"}`, want: []string{"unit: ms}"}},
	"microseconds":           {sample: `{"a":{"zeit":1772355600000000}}`, want: []string{"{field: a.zeit, unit: us}"}},
	"nanoseconds":            {sample: "ts,n\n1772355600000000000,1\n", want: []string{"unit: ns}"}},
	"an id like a time":      {sample: `{"order_id":1772355601,"bytes":1772355602,"createdAt":1772355600}`, want: []string{"field: createdAt"}},
	"one time, twice":        {sample: `{"at":"2026-03-01T09:00:00Z","ts":1772355600}`, want: []string{"{field: at}"}},
	"a chosen time":          {sample: `{"from":"2026-03-01","to":"2026-03-02"}`, options: Options{Time: "to"}, want: []string{"field: to", "tumbling: 1d"}},
	"a chosen unit":          {sample: `{"n":5}`, options: Options{Time: "n", Unit: "s"}, want: []string{`{field: "n", unit: s}`}},
	"a day above 12":         {sample: "day,n\n" + lines("@/03/2026 09:00,1", "01", "02", "13"), want: []string{`layout: "2/1/2006 15:04", zone: UTC`, "read as UTC"}},
	"a chosen layout":        {sample: "day,n\n01/03/2026,1\n", options: Options{Layout: "1/2/2006", Zone: "Asia/Tokyo"}, want: []string{`"1/2/2006", zone: Asia/Tokyo}`}},
	"digits for a date":      {sample: "date,n\n20260301,1\n", want: []string{`layout: "20060102"`, "date: text"}},
	"a web server's log":     {sample: `{"t":"01/Mar/2026:09:00:00 +0100"}`, want: []string{"is 2026-03-01T08:00:00.000Z"}},
	"newest first":           {sample: lines(`{"at":"2026-03-@T09:00:00Z"}`, "09", "05", "01"), want: []string{"out_of_orderness: 9d", "far out of time order"}},
	"a record without time":  {sample: lines(`{"at":@}`, `"2026-03-01"`, `"2026-03-01"`, `"soon"`), want: []string{`1 of 3 records have no such time in at`}, invalid: 1},
	"a line that is cut off": {sample: "01\",\"n\":1}\n" + lines(`{"at":"2026-03-@"}`, "01", "02"), want: []string{"1 of 3 records can't be read"}, invalid: 1},
	"an array":               {sample: "[\n {\n  \"at\": \"2026-03-01\",\n  \"price\": \"9.90\"\n }\n]\n", want: []string{"sum(decimal(price, 2))"}},
	"a key that some lack":   {sample: lines(`{"at":"2026-03-01"@}`, `,"k":"a"`, `,"k":"a"`, `,"k":"b"`, ""), want: []string{"key: []"}},
	"a chosen key":           {sample: `{"at":"2026-03-01","records":1,"b":2.5}`, options: Options{Key: []string{"records", "b"}}, want: []string{"key: [records, b]", "records_2: count()"}},
	"a position":             {sample: "at,Lat,Lon,base\n" + lines("2026/3/1 9:00:00,47.@,8.5,B", "1", "2"), want: []string{`"geohash(Lat, Lon, 5)"`}},
	"odd names": {
		sample: `{"when: #1":"2026-03-01","null":"a","net \"amount\"'s":1,"in":{"not":2},"a.b":3,"$offset":4,"größe\n":5}`,
		want:   []string{`field: "when: #1"`, `key: ["null"]`, `'sum($["net \"amount\"''s"])'`, `sum($["in"]["not"])`, `sum($["größe\n"])`},
	},
	"a spreadsheet": {
		sample: "\ufeffSales 2026;;;\r\n\r\nDatum;PLZ;Net amount;\r\n01.03.2026 09:00;08123;1.234,5;\r\n02.03.2026 09:00;08123;n/a;\r\n",
		want:   []string{`csv: {separator: ";", decimal: ",", thousands: ".", nulls: [n/a]}`, "PLZ: text", `"Net amount": decimal(2)`},
	},
	"a chosen decimal":       {sample: "at\tn\n2026-03-01\t1.234\n", text: Text{Decimal: ","}, want: []string{`thousands: "."`, `"n": int`}},
	"a chosen encoding":      {sample: "at,Gr\xf6\xdfe\n2026-03-01,1\n", text: Text{Encoding: "windows-1252"}, want: []string{`sum($["Größe"])`}},
	"NA is also a country":   {sample: "at,country,n\n2026-03-01,NA,1\n2026-03-01,NA,NA\n", want: []string{"format: csv\n    #", `"n": text`}},
	"quotes inside a field":  {sample: "at,size\n2026-03-01,5\" disk\n2026-03-01,3\" disk\n", want: []string{"quotes: loose"}},
	"columns without a name": {sample: ",at,x,x,n\n0,2026-03-01,a,b,1\n", want: []string{"are missing here", "sum(n)"}},
}

func TestADraftCountsItsSample(t *testing.T) {
	for name, test := range drafts {
		_, j, err := drafted(test.sample, test.text, test.options)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		said := string(j.Text) + strings.Join(j.Notes, "\n")
		for _, want := range test.want {
			if !strings.Contains(said, want) {
				t.Errorf("%s: want %s in\n%s", name, want, said)
			}
		}
		if stats, err := run(t, t.TempDir(), j, test.sample); err != nil || stats.Events == 0 || stats.Late > 0 || stats.Invalid != test.invalid {
			t.Errorf("%s: %+v, %v\n%s", name, stats, err, said)
		}
	}
}

func TestADraftInSQLCountsItsSample(t *testing.T) {
	for name, test := range drafts {
		test.options.SQL = true
		_, j, err := drafted(test.sample, test.text, test.options)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		f, err := sqljob.Open("first.sql", j.Text, nil)
		if err != nil {
			t.Errorf("%s: %v\n%s", name, err, j.Text)
			continue
		}
		if stats, err := run(t, t.TempDir(), &Job{Text: f.Text}, test.sample); err != nil || stats.Events == 0 || stats.Late > 0 || stats.Invalid != test.invalid {
			t.Errorf("%s: %+v, %v\n%s", name, stats, err, j.Text)
		}
	}
}

func TestWhatHasTwoMeaningsOrNoneIsAskedFor(t *testing.T) {
	for _, test := range []struct {
		sample  string
		options Options
		want    string
	}{
		{sample: `{"from":"2026-03-01","to":"2026-03-02"}`, want: "several fields have times: from, to; name the one that says when the event happened with --time"},
		{sample: "day,n\n01/03/2026,1\n", want: `can be 1 March 2026 or 3 January 2026: give --time-layout "2/1/2006" or --time-layout "1/2/2006"`},
		{sample: "day,n\n" + lines("@/2026,1", "01/03", "01/04", "01/05", "13/01", "14/01", "01/13"), want: "give --time-layout"},
		{sample: "at;n\n2026-03-01;1.234\n", want: `"1.234" in column "n" can be 1.234 or 1234: give --csv-decimal . or --csv-decimal ,`},
		{sample: "at,n\n2026-03-01,\"1,234\"\n", want: "give --csv-decimal"},
		{sample: "at,k\n2026-03-01,Z\xfcrich\n", want: "--csv-encoding windows-1252"},
		{sample: `{"ts":1000,"id":1772355600}`, want: "no field of the sample has a timestamp in most records: name one of ts, id with --time"},
		{sample: `{"ts":1000}`, options: Options{Time: "ts"}, want: "give --time-unit"},
		{sample: `{"ts":1000}`, options: Options{Time: "TS"}, want: `--time "TS": the sample has no such field; it has ts`},
		{sample: `{"ts":1000}`, options: Options{Unit: "h"}, want: "want s, ms, us or ns"},
		{sample: `{"ts":1000}`, options: Options{Layout: "YYYY-MM-DD"}, want: "as the records would write it"},
		{sample: lines("2026-03-@,a", "01", "02"), want: "has no header line"},
		{sample: `{"hour":2026030109}`, want: `or 1 March 2026: give --time-unit s or --time-layout "2006010215"`},
		{sample: "ts,n\n" + lines("20260301@,1", "22", "23", "24"), want: `--time-layout "2006010215"`},
		{sample: `{"op":"c","after":{"sku":1,"qty":2}}`, want: "name it with --key. The columns are sku, qty"},
		{sample: "{oops\n", want: "no record of the sample is valid json: record 1: "},
		{sample: "at,n\n", want: "the sample has no records"},
		{sample: " \n", want: "sample is empty"},
	} {
		if _, _, err := drafted(test.sample, Text{}, test.options); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: %v, want %s", test.sample, err, test.want)
		}
	}
}

func TestASampleIsBounded(t *testing.T) {
	const record = `{"at":"2026-03-01"}` + "\n"
	long := `{"pad":"` + strings.Repeat("x", MaxBytes) + `"}`
	for sample, want := range map[string]int{
		strings.Repeat(record, MaxRecords+1): MaxRecords,
		(record + long)[:MaxBytes+1]:         1,
	} {
		if s, err := (Text{}).Read([]byte(sample)); err != nil || !s.Cut || s.records != want || s.unreadable > 0 {
			t.Errorf("%.30q: %v, want the first %d records", sample, err, want)
		}
	}
}

func TestAnyNameComesOutRight(t *testing.T) {
	dir := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		name := rapid.OneOf(rapid.SampledFrom(append(keywords, yamlWords...)), rapid.String(), rapid.StringMatching("[ -~]{1,4}")).
			Filter(func(s string) bool { return usable(s) && !strings.Contains(s, ".") })
		names := rapid.SliceOfNDistinct(name, 3, 3, rapid.ID).Draw(rt, "names")
		sample, err := json.Marshal(map[string]any{names[0]: "2026-03-01", names[1]: "a", names[2]: 1.5})
		if err != nil {
			rt.Fatal(err)
		}
		_, j, err := drafted(string(sample), Text{}, Options{Key: names[1:2]})
		if err != nil {
			rt.Fatal(err)
		}
		if stats, err := run(t, dir, j, string(sample)); err != nil || stats != (bounded.Stats{Events: 1}) {
			rt.Fatalf("%+v, %v\n%s", stats, err, j.Text)
		}
		parsed, _ := job.LoadJob("first.yaml", j.Text)
		for _, f := range parsed.Last().Inputs[0].Fields {
			if f.Name != names[0] && f.Name != names[1] && f.Name != names[2] {
				rt.Fatalf("the job reads %q\n%s", f.Name, j.Text)
			}
		}
	})
}

func TestAFileNamesItsJob(t *testing.T) {
	for file, want := range map[string]string{"Wiki_Edits.jsonl.gz": "wiki-edits", "2026 (1).csv": "events-2026-1", "-": "events", "売上.csv": "events"} {
		if got := Name(file); got != want {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}

// Whatever gets a draft gets a valid one, under which no record of the sample is late.
func FuzzDraft(f *testing.F) {
	for _, test := range drafts {
		f.Add(test.sample)
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, sample string) {
		_, j, err := drafted(sample, Text{}, Options{})
		if err != nil {
			return
		}
		if _, err := job.LoadJob("first.yaml", j.Text); err != nil {
			t.Fatalf("%v\n%s", err, j.Text)
		}
		if stats, err := run(t, dir, j, sample); err == nil && stats.Late > 0 && !strings.Contains(string(j.Text), "36500d") {
			t.Fatalf("%+v\n%s", stats, j.Text)
		}
	})
}
