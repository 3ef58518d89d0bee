package job

import "testing"

import "strings"

// mistake is a file with one thing wrong: old in base (minimal where empty) is replaced by new. more is how many further
// errors follow from it.
type mistake struct {
	name, base, old, new, want string
	more                       int
}

const every = minimal // replaced whole where old is all of it

var mistakes = []mistake{
	// the file
	{"empty", "", every, "", "1:1: the file is empty", 0},
	{"not YAML", "", "window: {tumbling: 1m}", "window: {tumbling: 1m", "8:1: did not find expected ',' or '}'", 0},
	{"not UTF-8", "", "events", "\xff", "3:1: the file is not UTF-8", 0},
	{"a tab", "", "    format", "\tformat", "4:1: a tab indents the line", 0},
	{"two documents", "", "name:", "---\na: 1\n---\nname:", "3:1: a second YAML document; expected one job in a file", 0},
	{"a list", "", every, "[1]", "1:1: the job is a list; expected a mapping with name, sources,", 0},
	{"an alias", "", "{n: count()}", "*a", "7:17: unknown anchor 'a' referenced", 0},
	{"an alias that is there", "", "[who]\n    aggregates: {n: count()}", "&k [who]\n    aggregates: *k",
		"7:17: sources[0].aggregates is an alias", 0},
	{"duplicate member", "", "window:", "name: b\nwindow:", `8:1: duplicate "name" in the job, first at line 1`, 0},
	{"unknown field", "", "window:", "windows: 1\nwindow:", `8:1: unknown field "windows" in the job (did you mean "window"?)`, 0},
	{"unknown field of a source", "", "format:", "wher: a\n    format:",
		`4:5: unknown field "wher" in sources[0] (did you mean "where"?); expected one of topic,`, 0},
	{"merge key", "", "name: least", "<<: {a: 1}\nname: least", "1:1: a member of the job is named by", 0},
	// name
	{"no name", "", "name: least\n", "", `1:1: the job lacks "name"; expected a name of`, 0},
	{"name in upper case", "", "name: least", "name: Least", `1:7: name is "Least"; expected a name of lower-case`, 0},
	{"name a number", "", "name: least", "name: 5", `1:7: name is a number (quote it where a text is meant: "5")`, 0},
	{"name a list", "", "name: least", "name: [a]", "1:7: name is a list", 0},
	{"name null", "", "name: least", "name:", "1:6: name is nothing", 0},
	// sources
	{"no sources", "", every, "name: a\nwindow: {global: true}\n", `1:1: the job lacks "sources"; expected a list of sources`, 0},
	{"sources a mapping", "", every, "name: a\nwindow: {global: true}\nsources: {a: 1}\n", "3:10: sources is a mapping", 0},
	{"sources empty", "", every, "name: a\nwindow: {global: true}\nsources: []\n", "3:10: sources is empty", 0},
	{"source a text", "", every, "name: a\nwindow: {global: true}\nsources: [a]\n", `3:11: sources[0] is the text "a"`, 0},
	{"no topic", "", "  - topic: events\n    format", "  - format", `3:5: sources[0] lacks "topic"`, 0},
	{"bad topic", "", "events", "a b", `3:12: sources[0].topic is "a b"; expected a topic of letters`, 0},
	{"no format", "", "    format: json\n", "", `3:5: sources[0] lacks "format"; expected json | csv | avro | protobuf`, 0},
	{"unknown format", "", "json", "jsno", `4:13: sources[0].format is "jsno" (did you mean "json"?)`, 0},
	{"columns of json", "", "time:", "columns: {a: text}\n    time:", "5:5: sources[0] has columns, which json has not", 0},
	{"unknown type of a column", csvJob, "fare: float", "fare: flaot",
		`5:51: the type of column fare is "flaot" (did you mean "float"?); expected text | int | float | bool`, 0},
	{"duplicate column", csvJob, "who: text", "who: text, who: text", `5:45: duplicate "who" in sources[0].columns`, 0},
	{"no columns at all", csvJob, csvColumns, "    columns: {}\n", "5:14: sources[0].columns is empty", 0},
	{"unknown column", csvJob, "sum(fare)", "sum(fair)", `8:25: unknown column "fair"`, 0},
	{"nested field of csv", csvJob, "sum(fare)", "sum(a.b)", "8:27: a.b: csv has no nested fields", 0},
	{"sum of a text column", csvJob, "sum(fare)", "sum(who)", "8:25: sources[0].aggregates.a is a text; expected a number", 0},
	// time
	{"no time", "", "    time: ts\n", "", `3:5: sources[0] lacks "time"; expected the name of a field`, 0},
	{"time a number", "", "time: ts", "time: 5", "5:11: sources[0].time is a number", 0},
	{"time without a field", "", "time: ts", "time: {unit: ms}", `5:11: sources[0].time lacks "field"`, 0},
	{"time of no field", "", "time: ts", "time: a..b", `5:11: "a..b" names no field`, 0},
	{"unknown unit", "", "time: ts", "time: {field: ts, unit: m}", `5:29: sources[0].time.unit is "m" (did you mean "ms"?)`, 0},
	{"unit and layout", "", "time: ts", `time: {field: ts, unit: ms, layout: "2006-01-02"}`,
		"5:33: sources[0].time has both unit and layout", 0},
	{"layout without a year", "", "time: ts", `time: {field: ts, layout: "15:04:05"}`,
		`5:31: sources[0].time.layout is "15:04:05"; expected a layout of Go's reference time`, 0},
	{"zone with a unit", "", "time: ts", "time: {field: ts, unit: ms, zone: UTC}", "5:33: sources[0].time has both unit and zone", 0},
	{"no such zone", "", "time: ts", `time: {field: ts, layout: "2006-01-02", zone: Europe/Berln}`,
		`5:51: sources[0].time.zone is "Europe/Berln" (did you mean "Europe/Berlin"?); expected a name of the time zone database`, 0},
	{"abbreviated zone", "", "time: ts", `time: {field: ts, zone: CET5}`, `5:29: sources[0].time.zone is "CET5"`, 0},
	{"csv of json", "", "time: ts", "time: ts\n    csv: {separator: \";\"}", "6:5: sources[0].csv of a json source", 0},
	{"a digit that separates", csvJob, "format: csv", "format: csv\n    csv: {separator: 1}", "5:22: sources[0].csv.separator is a number", 0},
	{"a point that separates", csvJob, "format: csv", "format: csv\n    csv: {separator: .}", "5:22: sources[0].csv.separator is '.', which stands in fields", 0},
	{"two decimal characters", csvJob, "format: csv", "format: csv\n    csv: {decimal: \",\", thousands: \",\"}", "5:36: sources[0].csv.thousands is \",\"", 0},
	{"no such encoding", csvJob, "format: csv", "format: csv\n    csv: {encoding: ansi-latin}", "5:21: sources[0].csv.encoding is \"ansi-latin\"", 0},
	{"no such option", csvJob, "format: csv", "format: csv\n    csv: {delimiter: \";\"}", "5:11: unknown field \"delimiter\" in sources[0].csv", 0},
	{"layout of a number column", csvJob, "field: Date/Time", "field: n", `6:19: sources[0].time.field: the column "n" is a number`, 0},
	// durations
	{"out_of_orderness without a unit", "", "time:", "out_of_orderness: 5\n    time:", "5:23: sources[0].out_of_orderness is a number; expected a duration such as", 0},
	{"out_of_orderness negative", "", "time:", "out_of_orderness: -5s\n    time:", `5:23: sources[0].out_of_orderness: "-5s" is negative`, 0},
	{"idle_after zero", "", "time:", "idle_after: 0s\n    time:", "5:17: sources[0].idle_after is 0s; expected at least 1ms", 0},
	{"max_future a text", "", "time:", "max_future: never\n    time:", `5:17: sources[0].max_future (none switches it off): "never" is no duration`, 0},
	{"lateness a boolean", "", "window:", "allowed_lateness: true\nwindow:", "8:19: allowed_lateness is true or false", 0},
	{"lateness of more than a century", "", "window:", "allowed_lateness: 40000d\nwindow:", "8:19: allowed_lateness: \"40000d\" is more than a hundred years", 0},
	{"retention below lateness", "", "window:", "allowed_lateness: 2d\nretention: 36h\nwindow:",
		"9:12: retention 36h is less than allowed_lateness 2d; expected a retention of at least 2d", 0},
	{"default retention below lateness", "", "window:", "allowed_lateness: 8d\nwindow:",
		"8:19: the default retention 7d is less than allowed_lateness 8d", 0},
	{"start of a source", "", "time:", "start: latest\n    time:", "5:12: start: latest is not supported yet; expected earliest", 0},
	{"start", "", "window:", "start: 2026-01-01T00:00:00Z\nwindow:", "8:8: start", 0},
	// where
	{"where that is no expression", "", "time:", "where: 'a >'\n    time:", "5:15: sources[0].where: unexpected token EOF; expected an expression", 0},
	{"where of nothing", "", "time:", "where:\n    time:", "5:11: sources[0].where is nothing; expected an expression", 0},
	{"where a mapping", "", "time:", "where: {a: 1}\n    time:", "5:12: sources[0].where is a mapping", 0},
	{"where a number", "", "time:", "where: a + 1\n    time:", "5:14: sources[0].where is a number; expected true or false", 0},
	{"unknown function", "", "time:", "where: foo(a)\n    time:", `5:12: unknown function "foo"`, 0},
	{"place in a block", "", "time:", "where: >-\n      a > 1 &&\n      foo(a)\n    time:", `7:7: unknown function "foo"`, 0},
	{"place behind escapes", "", "time:", `where: "a == \"x\" && foo(a)"` + "\n    time:", `5:27: unknown function "foo"`, 0},
	{"place behind quotes", "", "time:", `where: 'a == ''x'' && foo(a)'` + "\n    time:", `5:27: unknown function "foo"`, 0},
	// key
	{"no key", "", "    key: [who]\n", "", `3:5: sources[0] lacks "key"; expected a list of fields`, 0},
	{"key a text", "", "[who]", "who", `6:10: sources[0].key is the text "who"`, 0},
	{"key empty", "", "[who]", "[]", "6:10: sources[0].key is empty", 0},
	{"duplicate field of a key", "", "[who]", "[who, who]", `6:16: duplicate "who" in sources[0].key`, 0},
	{"duplicate member of a key", "", "[who]", "{a: x, a: y}", `6:17: duplicate "a" in sources[0].key`, 0},
	{"part of a key a number", "", "[who]", "[5]", "6:11: a part of sources[0].key is a number", 1},
	{"bad expression of a key", "", "[who]", "{a: x +}", "6:16: sources[0].key.a: unexpected token EOF", 0},
	{"keys that differ", "", "window:", "  - {topic: b, format: json, time: ts, key: [whom], aggregates: {m: count()}}\nwindow:",
		"8:45: sources[1].key has the members whom; expected the key of the first source: who", 0},
	// aggregates
	{"no aggregates", "", "    aggregates: {n: count()}\n", "", `3:5: sources[0] lacks "aggregates"`, 0},
	{"aggregates empty", "", "{n: count()}", "{}", "7:17: sources[0].aggregates is empty", 0},
	{"aggregates a list", "", "{n: count()}", "[count()]", "7:17: sources[0].aggregates is a list", 0},
	{"duplicate aggregate", "", "{n: count()}", "{n: count(), n: sum(a)}", `7:30: duplicate "n" in sources[0].aggregates, first at line 7`, 0},
	{"duplicate aggregate of two sources", "", "window:", "  - {topic: b, format: json, time: ts, key: [who], aggregates: {n: count()}}\nwindow:",
		`8:65: duplicate name "n" of the aggregate, taken by the aggregate at line 7`, 0},
	{"aggregate named like a key", "", "{n: count()}", "{who: count()}", `7:18: duplicate name "who" of the aggregate, taken by the key at line 6`, 0},
	{"aggregate with a bad name", "", "{n: count()}", "{'a b': count()}", `7:18: the aggregate is named "a b"; expected a name of letters`, 0},
	{"aggregate with a reserved name", "", "{n: count()}", "{revision: count()}", `7:18: the aggregate is named "revision", as a member of every row is`, 0},
	{"unknown aggregate", "", "count()", "cuont()", `7:21: unknown aggregate "cuont" (did you mean "count"?); expected one of avg, count,`, 0},
	{"unknown aggregate that a derived value reads", "", "{n: count()}\n", "{n: cuont(), m: count()}\nderive: {a: n + m}\n",
		`7:21: unknown aggregate "cuont"`, 0},
	{"no aggregate", "", "count()", "a + 1", "7:23: sources[0].aggregates.n is no call of an aggregate", 0},
	{"aggregate without an argument", "", "count()", "sum()", "7:21: sum with 0 arguments; expected sum(x)", 0},
	{"aggregate with two arguments", "", "count()", "'max(a, b)'", "7:22: max with 2 arguments; expected max(x)", 0},
	{"unknown function in an argument", "", "count()", "sum(a * foo(b))", `7:29: unknown function "foo"`, 0},
	{"expression too large", "", "count()", "'sum(" + strings.Repeat("(1<", 40) + "1" + strings.Repeat("<9?1:2)", 40) + ")'",
		"7:", 0},
	{"expression too long", "", "count()", "sum(" + strings.Repeat("1+", 3000) + "1)", "7:21: sources[0].aggregates.n has 6006 bytes", 0},
	{"aggregate in an aggregate", "", "count()", "sum(avg(b))", `7:25: unknown function "avg", an aggregate`, 0},
	{"sum of a truth", "", "count()", "sum(a > 1)", "7:27: sources[0].aggregates.n is true or false; expected a number", 0},
	{"quantile", "", "count()", "'quantile(a, 0.9)'", "7:22: aggregate quantile is not supported yet; expected one of avg", 0},
	{"topk", "", "count()", "'topk(a, 3)'", "7:22: aggregate topk is not supported yet", 0},
	{"collect", "", "count()", "'collect(a, 3)'", "7:22: aggregate collect is not supported yet", 0},
	{"argmax", "", "count()", "'argmax(a, b, c)'", "7:22: aggregate argmax is not supported yet", 0},
	{"argmin", "", "count()", "'argmin(a, b)'", "7:22: aggregate argmin is not supported yet", 0},
	{"approx_distinct", "", "count()", "approx_distinct(a)", "7:21: aggregate approx_distinct is not supported yet", 0},
	{"argmax of one", "", "count()", "argmax(a)", "7:21: argmax with 1 arguments; expected argmax(v, x...)", 0},
	// window
	{"no window", "", "window: {tumbling: 1m}\n", "", `1:1: the job lacks "window"; expected one of {tumbling: 30s}`, 0},
	{"window a text", "", "{tumbling: 1m}", "tumbling", `8:9: window is the text "tumbling"`, 0},
	{"window of no kind", "", "{tumbling: 1m}", "{}", "8:9: window has 0 kinds", 0},
	{"window of two kinds", "", "{tumbling: 1m}", "{tumbling: 1m, global: true}", "8:9: window has 2 kinds: tumbling, global", 0},
	{"window of no size", "", "{tumbling: 1m}", "{tumbling: 0s}", "8:20: window.tumbling is 0s; expected at least 1ms", 0},
	{"tumbling with every", "", "{tumbling: 1m}", "{tumbling: 1m, every: 1m}", `8:24: a tumbling window has no "every"`, 0},
	{"hopping without every", "", "{tumbling: 1m}", "{hopping: 1m}", `8:9: a hopping window lacks "every"`, 0},
	{"cumulative no multiple", "", "{tumbling: 1m}", "{cumulative: 1m, every: 7s}",
		"8:33: window.cumulative 1m is no multiple of every 7s; expected a divisor of 1m", 0},
	{"cumulative without every", "", "{tumbling: 1m}", "{cumulative: 1m}", `8:9: a cumulative window lacks "every"`, 0},
	{"hopping less than every", "", "{tumbling: 1m}", "{hopping: 1m, every: 2m}", "8:30: window.every 2m is longer than hopping 1m", 0},
	{"hopping of too many slices", "", "{tumbling: 1m}", "{hopping: 1441s, every: 1s}", "8:33: a hopping window of 1441 slices; expected at most 1440", 0},
	{"offset too long", "", "{tumbling: 1m}", "{tumbling: 1m, offset: -1m}", "8:32: window.offset is -1m; expected less than 1m", 0},
	{"offset of a session", "", "{tumbling: 1m}", "{session: 1m, offset: 1s}", `8:23: a session window has no "offset"`, 0},
	{"zone of minutes", "", "{tumbling: 1m}", "{tumbling: 1m, zone: Asia/Tokyo}", "8:24: a window with a zone is 1m long and begins every 1m; expected whole days", 0},
	{"zone unknown", "", "{tumbling: 1m}", "{tumbling: 1d, zone: Europe/Zurik}", `8:30: window.zone is "Europe/Zurik" (did you mean "Europe/Zurich"?)`, 0},
	{"global false", "", "{tumbling: 1m}", "{global: false}", "8:18: window.global is true or false; expected true", 0},
	{"session with a sink", "", "{tumbling: 1m}", "{session: 1m}\nemit: {sinks: [{kafka: {topic: a}}]}",
		"9:8: a session window with emit.sinks is not supported yet", 0},
	{"max_session of another window", "", "window:", "max_session: 1h\nwindow:", `8:1: the window has no "max_session"`, 0},
	{"max_session below the gap", "", "window: {tumbling: 1m}", "window: {session: 1m}\nmax_session: 30s", "9:14: max_session 30s is less than the gap", 0},
	// derive and having
	{"derive a list", "", "window:", "derive: [a]\nwindow:", "8:9: derive is a list", 0},
	{"duplicate derive", "", "window:", "derive: {a: n, a: n}\nwindow:", `8:16: duplicate "a" in derive`, 0},
	{"derive named like an aggregate", "", "window:", "derive: {n: '1'}\nwindow:", `8:10: duplicate name "n" of the derived value, taken by the aggregate`, 0},
	{"derive of an unknown name", "", "window:", "derive: {a: m + 1}\nwindow:", `8:13: unknown name "m" (did you mean "n"?); expected a field of the row`, 0},
	{"derive of a later one", "", "window:", "derive: {a: b, b: n}\nwindow:", `8:13: unknown name "b"`, 0},
	{"derive an aggregate", "", "window:", "derive: {a: sum(n)}\nwindow:", `8:13: unknown function "sum", an aggregate`, 0},
	{"having a number", "", "window:", "having: n\nwindow:", "8:9: having is a number; expected true or false", 0},
	{"having of an unknown name", "", "window:", "having: m > 1\nwindow:", `8:9: unknown name "m"`, 0},
	// emit
	{"unknown field of emit", "", "window:", "emit: {form: owner}\nwindow:", `8:8: unknown field "form" in emit (did you mean "from"?)`, 0},
	{"emit from nowhere", "", "window:", "emit: {from: here}\nwindow:", `8:14: emit.from is "here"; expected owner | every-region`, 0},
	{"unreachable", "", "window:", "emit: {unreachable: go}\nwindow:", `8:21: emit.unreachable is "go"; expected wait, or {partial: 5s}`, 0},
	{"unreachable of nothing", "", "window:", "emit: {unreachable: {}}\nwindow:", `8:21: emit.unreachable lacks "partial"`, 0},
	{"partial without a unit", "", "window:", "emit: {unreachable: {partial: 5}}\nwindow:", "8:31: emit.unreachable.partial is a number", 0},
	{"sinks a mapping", "", "window:", "emit: {sinks: {kafka: {topic: a}}}\nwindow:", "8:15: emit.sinks is a mapping", 0},
	{"sink of no kind", "", "window:", "emit: {sinks: [{}]}\nwindow:", "8:16: emit.sinks[0] has 0 kinds", 0},
	{"unknown sink", "", "window:", "emit: {sinks: [{kafak: {topic: a}}]}\nwindow:", `8:17: unknown field "kafak" in emit.sinks[0] (did you mean "kafka"?)`, 0},
	{"kafka sink without a topic", "", "window:", "emit: {sinks: [{kafka: {}}]}\nwindow:", `8:24: emit.sinks[0].kafka lacks "topic"`, 0},
	{"postgres", "", "window:", "emit: {sinks: [{postgres: {dsn: 'env:D', table: t}}]}\nwindow:", "8:27: emit.sinks[0].postgres is not supported yet", 0},
	{"postgres without a table", "", "window:", "emit: {sinks: [{postgres: {dsn: 'env:D'}}]}\nwindow:", `8:27: emit.sinks[0].postgres lacks "table"`, 1},
	{"unknown side output", "", "window:", "side_outputs: {lat: {topic: a}}\nwindow:", `8:16: unknown field "lat" in side_outputs (did you mean "late"?)`, 0},
	{"side output without a topic", "", "window:", "side_outputs: {late: {}}\nwindow:", `8:22: side_outputs.late lacks "topic"`, 0},
	{"side output with a bad topic", "", "window:", "side_outputs: {late: {topic: ..}}\nwindow:", `8:30: side_outputs.late.topic is ".."`, 0},
}

// TestMistakesPeopleMake: what is wrong in the way of another language, an editor or a chat says what it is, where, and what to write.
func TestMistakesPeopleMake(t *testing.T) {
	file := func(key, where, aggregates string) string {
		return "name: s\nsources:\n  - topic: s\n    format: json\n    time: ts\n    key: " + key + "\n    where: " + where +
			"\n    aggregates: " + aggregates + "\nwindow: {global: true}\n"
	}
	for _, c := range []struct{ file, want string }{
		{file("[a]", "'a = 1'", "{n: count()}"), "7:15: sources[0].where: = compares nothing; expected =="},
		{file("[a]", "'a <> 1'", "{n: count()}"), "7:16: sources[0].where: <> compares nothing; expected !="},
		{file("[a]", "'a > 1 AND b > 2'", "{n: count()}"), "7:19: sources[0].where: AND is written small; expected and"},
		{file("[a]", "'a > 1'", "{n: count(*)}"), "8:27: sources[0].aggregates.n: (*) is SQL; expected count()"},
		{file("[a]", "'a > 1'", "{n: sum(net amount)}"),
			`8:29: sources[0].aggregates.n: unexpected token Identifier("amount"); expected an expression, with $["net amount"] for a field whose name has spaces or signs`},
		{file("[a]", "'a > 1'", "{n: sum(Total (EUR))}"), `8:25: unknown function "Total"; expected one of abs, ceil, coalesce, float, floor, geohash, int, ` +
			`len, lower, max, min, round, string, trim, upper, or $["net amount"] for a field whose name has spaces or signs`},
		{file("[{c: b}]", "'a > 1'", "{n: count()}"), "6:11: a part of sources[0].key is a mapping; expected a list of fields such as [channel], " +
			`or names and expressions such as {cell: "geohash(lat, lon, 6)"}`},
		{strings.Replace(file("[a]", "'a > 1'", "{n: count()}"), "json", "tsv", 1), `4:13: sources[0].format is "tsv" (did you mean "csv"?); expected json | csv`},
		{file("{c: geohash(lat, lon, 6)}", "'a > 1'", "{n: count()}"),
			`6:14: sources[0].key.c: YAML ends the value at the comma; expected quotes around it: "geohash(lat, lon, 6)"`},
		{file("[a]", "\u00a0'a > 1'", "{n: count()}"),
			"7:13: sources[0].where is a text (a no-break space stands at column 12, where a space is meant); expected true or false"},
		{"name: s\n\tsources: 1\n", "2:1: a tab indents the line, which YAML does with spaces alone; expected spaces in its place"},
		{"name: s\nsources:\n\t- topic: s\n", "3:1: a tab indents the line, which YAML does with spaces alone; expected spaces in its place"},
		{"name: s\nsources:\n  - topic: s\n   format: json\n",
			"4:4: the line is indented by 3 spaces, which is that of no line above it; expected 2 or 4 spaces"},
		{"name: s\nsources:\n  - topic: s\n     format: json\n",
			"4:6: the line is indented by 5 spaces, deeper than the one above it, which has its value already; expected 4 spaces"},
		{"name:\u00a0s\nsources: []\n", "1:6: a no-break space, which only looks like a space; expected a space"},
		{"```yaml\nname: s\n```\n", "1:1: the line ``` belongs to Markdown; expected the file without that line"},
		{"name: s\nwhere: a > 1: 2\n", `2:1: a colon and a space stand inside a value; expected quotes around it, where: "a > 1: 2"`},
		{"name: s\nsources:\n  - topic: s\n    where: \"a > 1\" and b\n",
			"4:12: text stands behind the closing quote; expected quotes around the whole value"},
		{"name: s\nwhere: @x\n", `2:8: a value begins with @; expected quotes around it, where: "@x"`},
	} {
		if _, err := Parse("job.yaml", []byte(c.file)); err == nil || err.Error() != "job.yaml:"+c.want {
			t.Errorf("%q:\n%v, want\njob.yaml:%s", c.file, err, c.want)
		}
	}
}
