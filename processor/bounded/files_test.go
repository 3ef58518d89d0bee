package bounded

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	salesCSV  = "time,shop,amount\n2024-03-05T09:00:00Z,Bern,99.5\n2024-03-05T09:10:00Z,Bern,1101.25\n2024-03-05T09:20:00Z,Basel,7\n"
	salesRows = "Basel 1 7 7, Bern 2 1200.75 1101.25"
)

// salesJob counts and sums sales; options are lines of its source.
func salesJob(format, time string, options ...string) string {
	return "name: sales\nsources:\n  - topic: sales\n    format: " + format + "\n    time: " + time + "\n    key: [shop]\n" +
		"    aggregates: {orders: count(), total: sum(amount), most: max(amount)}\n" + strings.Join(append(options, ""), "\n") + "window: {tumbling: 1h}\n"
}

// What is unambiguous is read. What is ambiguous is refused or left out, with the value and the
// setting to declare.
func TestUnambiguousFilesAreReadAndAmbiguousOnesExplained(t *testing.T) {
	ms, plain := "{field: ts, unit: ms}", salesJob("csv", "time")
	replaced := func(old, new string) string { return strings.ReplaceAll(salesCSV, old, new) }
	lines := strings.SplitAfter(salesCSV, "\n")
	for _, c := range []struct {
		name, file, job string
		anyOrder        bool
		rows            string // shop, orders, total and most of each
		told            string // reasons and warnings, or the error
	}{
		{"as it should be", salesCSV, plain, false, salesRows, ""},
		{"semicolons and decimal commas", strings.NewReplacer(",", ";", ".", ",").Replace(salesCSV), plain, false, salesRows, ""},
		{"semicolons and decimal points", replaced(",", ";"), plain, false, salesRows, ""},
		{"semicolons and both", "time;shop;amount\n2024-03-05T09:00:00Z;Bern;99,5\n2024-03-05T09:00:00Z;Bern;1.101\n", plain, false, "",
			`F: the CSV file's numbers can't be read until you declare whether its decimal separator is a point or a comma: 99,5 and 1.101 stand in it; declare csv: {decimal: ",", thousands: "."} or the other way round`},
		{"semicolons, both declared", "time;shop;amount\n2024-03-05T09:00:00Z;Bern;99,5\n2024-03-05T09:00:00Z;Bern;1.101,25\n",
			salesJob("csv", "time", `    csv: {decimal: ",", thousands: "."}`), false, "Bern 2 1200.75 1101.25", ""},
		{"a thousands comma", replaced("1101.25", `"1,101.25"`), plain, false, "Basel 1 7 7, Bern 1 99.5 99.5",
			`1 invalid F 3: sum(amount): wrong argument: "1,101.25" is no number; csv: {thousands: ","}`},
		{"thousands commas alone", "time,shop,amount\n2024-03-05T09:00:00Z,Bern,\"9,101.25\"\n2024-03-05T09:00:00Z,Bern,\"10,500\"\n",
			strings.Replace(plain, "total: sum(amount), ", "", 1), false, "",
			`2 invalid F 2: max(amount): wrong argument: "9,101.25" is no number; csv: {thousands: ","}`},
		{"a null word", replaced("1101.25", "NULL"), plain, false, "Basel 1 7 7, Bern 1 99.5 99.5",
			`1 invalid F 3: sum(amount): wrong argument: "NULL" is no number; csv: {nulls: ["NULL"]}, if it stands for no value`},
		{"a number of a column with an odd name", "time,shop,net amount\n2024-03-05T09:00:00Z,Bern,\"9,101.25\"\n",
			strings.NewReplacer("sum(amount)", `'sum($["net amount"])'`, ", most: max(amount)", "").Replace(plain), false, "",
			`1 invalid F 2: sum($["net amount"]): wrong argument: "9,101.25" is no number; csv: {thousands: ","}`},
		{"a thousands comma in arithmetic", replaced("1101.25", `"1,101.25"`), strings.Replace(plain, "sum(amount)", "sum(amount * 2)", 1), false, "Basel 1 14 7, Bern 1 199 99.5",
			`1 invalid F 3: sources[0].aggregates.total: * of what is no number at character 12: "1,101.25"; csv: {thousands: ","}`},
		{"a null word in a function", replaced("1101.25", "n/a"), strings.Replace(plain, "sum(amount)", "sum(float(amount))", 1), false, "Basel 1 7 7, Bern 1 99.5 99.5",
			`1 invalid F 3: sources[0].aggregates.total: float of a text that is no number at character 5: "n/a"; csv: {nulls: ["n/a"]}, if it stands for no value`},
		{"CSV for JSON", salesCSV, salesJob("json", "time"), false, "",
			"4 invalid F 1: malformed record: not an object at byte 0; format: csv, if the file has columns"},
		{"JSON after a header", `{"ts":1709629200000,"shop":"Bern","amount":7}` + "\n\x00\x00\x00\x00\x07{}\n", salesJob("json", ms), false, "Bern 1 7 7",
			"1 invalid F 2: malformed record: not an object at byte 0; it is JSON after a schema registry's header, with schema id 7 (set framing: confluent to read that); "},
		{"a bad line among good ones", `{"ts":1709629200000,"shop":"Bern","amount":7}` + "\n??\n", salesJob("json", ms), false, "Bern 1 7 7",
			"1 invalid F 2: malformed record: not an object at byte 0; "},
		{"JSON for CSV", `[{"time":"2024-03-05T09:00:00Z","shop":"Bern","amount":7}]`, plain, false, "", "open input: F: malformed record: the file looks like JSON, not CSV; declare format: json"},
		{"a line of totals", salesCSV + "Total,,1207.75\n", plain, false, salesRows,
			`1 invalid F 5: time "Total" is no time: want one such as 2024-03-05T09:00:00Z, in the years 1 to 9999; `},
		{"lines of nothing", replaced("\n", "\n,,\n"), plain, false, salesRows, ""},
		{"dates of another order", replaced("2024-03-05T09:20:00Z", "05/03/2024 09:20"), plain, false, "Bern 2 1200.75 1101.25",
			`1 invalid F 4: time "05/03/2024 09:20" is no time: want one such as 2024-03-05T09:00:00Z, in the years 1 to 9999; ` +
				`time: {field: time, layout: "02/01/2006 15:04"} or {field: time, layout: "01/02/2006 15:04"}`},
		{"newest first", lines[0] + strings.ReplaceAll(lines[1], "T09", "T12") + strings.ReplaceAll(lines[2], "T09", "T11") + lines[3], plain, false,
			"Bern 1 99.5 99.5", "2 late F 3: the file is not in time order; --any-order, or out_of_orderness: 3h"},
		{"newest first, held", lines[0] + strings.ReplaceAll(lines[1], "T09", "T12") + strings.ReplaceAll(lines[2], "T09", "T11") + lines[3], plain, true,
			"Basel 1 7 7, Bern 1 1101.25 1101.25, Bern 1 99.5 99.5", ""},
		{"a quote too many", replaced("Z,Bern,99.5", `Z,"Bern,99.5`) + "2024-03-05T09:30:00Z,\"Bern\",1\n", plain, false, "",
			"1 invalid F 2-5: malformed record: text after a closing quote at byte 117; a quote less or more in the file, or csv: {quotes: loose}"},
		{"a space behind each comma", replaced(",", ", "), plain, false, salesRows, ""},
		{"numbers as texts", `{"ts":"1709629200000","shop":"Bern","amount":"99.5"}`, salesJob("json", ms), false, "",
			"1 invalid F 1: sum(amount): wrong argument: sum of a text; float(x), where the text spells a number"},
		{"numbers as texts in a function", `{"ts":1709629200000,"shop":"Bern","amount":"99.5"}`, strings.Replace(salesJob("json", ms), "sum(amount)", "sum(abs(amount))", 1), false, "",
			"1 invalid F 1: sources[0].aggregates.total: abs takes a number at character 5: \"99.5\"; float(x), where the text spells a number"},
		{"numbers as texts in arithmetic", `{"ts":1709629200000,"shop":"Bern","amount":"99.5"}`, strings.Replace(salesJob("json", ms), "sum(amount)", "sum(amount * 2)", 1), false, "",
			"1 invalid F 1: sources[0].aggregates.total: * of what is no number at character 12: \"99.5\"; float(x), where the text spells a number"},
		{"a comparison with a number as text", `{"ts":1709629200000,"shop":"Bern","amount":"99.5"}`, strings.Replace(salesJob("json", ms), "sum(amount)", "'sum(amount > 5 ? 1 : 0)'", 1), false, "",
			"1 invalid F 1: sources[0].aggregates.total: > of values that have no order at character 12: \"99.5\"; float(x), where the text spells a number"},
		{"a text that float can't read", `{"ts":1709629200000,"shop":"Bern","amount":"much"}`, strings.Replace(salesJob("json", ms), "sum(amount)", "sum(float(amount))", 1), false, "",
			"1 invalid F 1: sources[0].aggregates.total: float of a text that is no number at character 5: \"much\"; "},
		{"a field in another case", `{"ts":1709629200000,"shop":"Bern","Amount":99.5}`, salesJob("json", ms), false, "Bern 1 null null",
			`no record of sales has the field amount (did you mean "Amount"?)`},
		{"seconds for milliseconds", `{"ts":1709629200,"shop":"Bern","amount":99.5}`, salesJob("json", ms), false, "Bern 1 99.5 99.5",
			"F: all event times lie in 1970: is ts in seconds? The unit is ms"},
		{"milliseconds for seconds", `{"ts":1709629200000,"shop":"Bern","amount":99.5}`, salesJob("json", "{field: ts, unit: s}"), false, "",
			"1 invalid F 1: ts 1709629200000 is no time: want a number of s since 1970, in the years 1 to 9999; time: {field: ts, unit: ms}"},
		{"a text among numbers", salesCSV + "2024-03-05T09:30:00Z,Bern,n/a\n", strings.Replace(plain, "total: sum(amount), ", "", 1), false,
			`Basel 1 7, Bern 3 "n/a"`, `a min or max of sales compares numbers with texts, which come behind all numbers: F line 5: "n/a"`},
		{"local times in another layout", "time,shop,amount\n25/07/2024 02:30,Bern,7\n", salesJob("csv", "{field: time, zone: Europe/Zurich}"), false, "",
			`1 invalid F 2: time "25/07/2024 02:30" is no time: want one such as 2024-03-05T09:00:00Z, in the years 1 to 9999; ` +
				`time: {field: time, layout: "02/01/2006 15:04", zone: Europe/Zurich}`},
		{"local times", "time,shop,amount\n2024-07-01 02:30,Bern,7\n", salesJob("csv", "{field: time, zone: Europe/Zurich}"), false, "Bern 1 7 7", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			name := filepath.Join(t.TempDir(), "f")
			if err := os.WriteFile(name, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg := Config{Job: parse(t, c.job), RecordTime: log.NoTimestamp, AnyOrder: c.anyOrder, Inputs: []Input{{DefaultRegion, "sales", name}}}
			rows, told := readFile(t, cfg)
			if told = strings.ReplaceAll(told, name, "F"); rows != c.rows || told != c.told {
				t.Errorf("rows %s, want %s\ntold %s, want\n     %s", rows, c.rows, told, c.told)
			}
		})
	}
}

func readFile(t *testing.T, cfg Config) (got, told string) {
	t.Helper()
	r, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Read(t.Context()); err != nil {
		return "", err.Error()
	}
	var out, said []string
	if err := r.Rows(func(row *rows.Row) error {
		text := row.KeyValues[0].Text()
		for _, v := range row.Values {
			text += " " + string(v.AppendJSON(nil))
		}
		out = append(out, text)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for _, l := range r.LeftOut() {
		at := fmt.Sprint(l.Line)
		if l.LastLine > l.Line {
			at += fmt.Sprintf("-%d", l.LastLine)
		}
		said = append(said, fmt.Sprintf("%d %s %s %s: %s; %s", l.Events, l.Outcome, l.File, at, l.Reason, l.Advice))
	}
	// The sales are floats, which would be said of nearly every file.
	warnings := slices.DeleteFunc(r.Warnings(), func(w string) bool { return strings.Contains(w, "looks like money") })
	return strings.Join(out, ", "), strings.Join(append(said, warnings...), "\n")
}

// Reasons that differ only in their values are of one kind.
func TestReasonsThatDifferOnlyInValuesAreOfOneKind(t *testing.T) {
	first := kindOf(`sum(a): "1,5" is no number at byte 7`)
	if kindOf(`sum(a): "x \" y" is no number at byte 1234`) != first || kindOf(`sum(b): "1,5" is no number at byte 7`) == first {
		t.Error(first)
	}
}
