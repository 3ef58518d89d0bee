package scalar

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/big"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/times"
)

var (
	seed  = flag.Uint64("seed", 1, "of the expressions and rows that are compared with PostgreSQL's")
	trees = flag.Int("trees", 600, "expressions that are compared with PostgreSQL's, beside their parts")
)

// grammar has the forms of expressions by their type: I, F, D, S, B and T for integers, floats, decimals, texts, booleans and times. {I} is a
// part, {i} a leaf, and {a|b} one of the two. It leaves out what docs/reference/expressions.md lists as different.
// L has times without a zone, and O has JSON. M has what is made from those, and A texts that are made from arrays. These two are no parts of others.
var grammar = map[byte][]string{
	'I': {"{I} {+|-|*|/|%} {I}", "{i} {+|-|*|/|%} {i} {+|-|*|/|%} {i}", "-{I}", "abs({I})", "mod({I}, {I})", "{F}::bigint", "CAST({D} AS bigint)", "{B}::int::bigint",
		"length({S})::bigint", "{ascii|octet_length}({S})::bigint", "({T}::date - {T}::date)::bigint", "width_bucket({d}, {-1|5}, 3, 4)::bigint",
		"extract({isoyear|decade|century|microseconds} FROM {T})::bigint", "extract({day|hour|minute} FROM {T} - {T})::bigint",
		"extract({hour|minute|microseconds} FROM {T}::time)::bigint",
		"position({S} IN {S})::bigint", "{i}::text::bigint", "sign({D})::bigint", "div({D}, {D})::bigint",
		"extract({year|quarter|month|week|day|doy|dow|isodow|hour|minute} FROM {T})::bigint", "extract(hour FROM {T} AT TIME ZONE {z})::bigint"},
	'F': {"{F} {+|-|*|/} {F}", "{F} {+|-|*|/} {I}", "{D} {+|-|*|/} {F}", "-{F}", "{abs|ceil|floor|round|sqrt}({F})", "{I}::float8", "{D}::float8", "floor({j}) / 4",
		"{trunc|radians|degrees}({f})", "{exp|ln|sin|cos|atan}({j}::float8)", "{f} ^ 2", "pi()", "extract({epoch|second} FROM ({T} - {T}) * 2 - INTERVAL '1 hour')::float8",
		"extract({epoch|second|milliseconds} FROM {T})::float8", "extract(epoch FROM {T} - {T})::float8", "date_part('minute', {T}) / 60", "coalesce({F}, {D}, {I})",
		"(floor(extract(epoch FROM {T}) / 60) * 60)::float8"},
	'D': {"{D} {+|-|*|%} {D}", "{D} {+|-|*|%} {I}", "-{D}", "{abs|ceil|floor|round}({D})", "round({D}, {0|1|4|-1})", "round({d} / {d}, 1)", "round({j} / {d}, 1)",
		"{d}::numeric(18,1)", "{j}::numeric", "{f}::numeric(18,2)", "round({f}::numeric, 1)", "{d}::text::numeric(18,1)", "CASE WHEN {B} THEN {D} ELSE {j} END",
		"trunc({D}{|, 1|, -1})", "{d} / {d}", "{i} / {d}", "{d} / {i}", "{i}::numeric / {i}", "{d}::text::numeric", "{f}::numeric", "{i}::numeric(38,10)", "coalesce({D}, {I})"},
	'S': {"{S} || {S}", "{S} || {i}", "{d} || {S}", "concat({S}, {I}, {B}, {d}, {T})", "{lower|upper}(u)", "{btrim|ltrim|rtrim}({S}{|, 'a%é'})", "trim(LEADING 'a' FROM {S})",
		"{left|right}({S}, {n})", "{lpad|rpad}({S}, {n}{|, s})", "substring({S} FROM {n}{| FOR 2})", "substr({S}, {n}, {n})", "replace({S}, {S}, {S})",
		"split_part({S}, {S}, {1|2|3|-1|-2})", "substring({S} FROM {r})", `regexp_replace({S}, '(a)(.)', '\2$\1\&'{|, 'g'|, 'gi'})`, "regexp_replace({S}, {r}, ''{|, 'g'})",
		"{md5|reverse}({S})", "initcap(s)", "repeat({S}, {n})", "translate({S}, {S}, {S})", "overlay(coalesce({S}, '') PLACING 'xy' FROM 2{| FOR 1})", "to_hex({I})", "{S}::char(2)::text",
		"({T} - {T})::text", "greatest(t - w, m - t, '1 hour')::text", "(-(t - m))::text", "({T}::date {+|-} {n})::text", "make_date(2024, 2, 27 + {n})::text",
		"jsonb_build_object('a', {s}, 'b', {i}) ->> {s}", "jsonb_extract_path_text(jsonb_build_object('1', {T}), '1')", `'[1, null, "é", [2]]'::jsonb ->> {n}`, "jsonb_typeof(to_jsonb({s|b|d}))",
		"upper(md5({S}))::uuid::text", "{T}::time::text", "to_char({T}, 'HH24:MI{|:SS.MS}')::time::text", "{T}::time::interval::text",
		"{T}::date::text", "concat_ws({S}, {S}, {I}, {B}, {T})",
		"{B}::text", "{T}::text", "{S}::varchar(2)::text", "({T} AT TIME ZONE {z})::text",
		`to_char({T}, '{YYYY-MM-DD"T"HH24:MI:SS.MS|SS.US|Dy, DD Mon YY|FMDay FMMonth DDD|hh12:mi AM TZH:TZM|YYYYMMDD}')`},
	'B': {"{I} {c} {I}", "{F} {c} {F}", "{D} {c} {D}", "{D} {c} {I}", "{F} {c} {D}", "{F} {c} {j}", `{S} {c} {S}`, "{T} {c} {T}", "{B} {=|<>} {B}", "{T} {c} '2026-03-29 03:00+02'",
		"{T}::time {c} {m::time|'1:00'|'01:00:00.00010'|TIME '24:00'}", "md5({S})::uuid {c} '0CC175B9C0F1B6A831C399E269772661'",
		"{I} {c} '2'", "{D} {c} '0.1'", "{B} {AND|OR} {B}", "{b} OR NOT {b} AND {B}", "NOT {B}", "{I} IS {|NOT} NULL", "{S} IS NULL", "{B} IS {|NOT} {TRUE|FALSE}", "{j}::int::bool",
		"{I} IS {|NOT} DISTINCT FROM {I}", "{T} IS DISTINCT FROM {T}", "{I} {|NOT} IN ({I}, {i}{|, NULL})", "{S} {|NOT} IN ('a', '', {S})", "{D} IN (0.1, 2, {d})",
		"{I} {|NOT} IN (0, 1, 2, 3, 4, 5, 6, 7, -1)", "{D} {|NOT} BETWEEN {D} AND {I}", "{T} BETWEEN '2024-01-01' AND {T}", "{I} = NULL",
		"{S} {|NOT} LIKE {S}", `{S} LIKE '{a%|%b_|\%%|%a%a%|_}'`, "u ILIKE '{a%|%B%}'", "{S} {~|!~} {r}", "u ~* {r}", "starts_with({S}, {S})",
		"{S} LIKE '{!%%|a!_b}' ESCAPE '!'", "{T} - {T} {c} {INTERVAL|} '9 days'", "{b|j}::text::bool", `{S} {|NOT} SIMILAR TO '{(ab)+|a_b|a.b|[%a]%|\%}'`},
	'L': {"{T} AT TIME ZONE {z}", "timezone({z}, {T})", "{L} AT TIME ZONE {z} AT TIME ZONE {z}", "{T}::timestamp", "{T}::text::timestamp", "{L}::date AT TIME ZONE {z}",
		"'2026-03-29 02:30{|+05|-0330| +01:00|Z}'{|::text}::timestamp", "'2026-03-29 23:30-05'{|::text}::date::timestamp", "{L} {+|-} INTERVAL '{1 hour|1 month 2 days}'",
		"date_trunc('{minute|day|week|year}', {L})", "date_bin('7 minutes', {L}, {L})", "(ARRAY[{L}, {L}])[2]", "{L} + ({T} - {L})"},
	'O': {"{O} -> {'a'|'bb'|1|-2}", "jsonb_extract_path({O}, 'a', '0')", "jsonb_build_object('bb', {O}, 'a', {{O|i|d|s|b|L|T}})", "to_jsonb({{O|i|d|s|L|T}})", "{O} || {O}", "{O} || '[1]'",
		"to_jsonb(ARRAY[{O}, {O}])", "jsonb_build_object('a', ARRAY[ARRAY[{o}], ARRAY[{o}]])", "(ARRAY[{O}, {O}])[1]", "{O}::text::jsonb", "coalesce({O}, '[ 1.0 ]')",
		"to_jsonb(array_remove(ARRAY[{o}, {o}, {o}], {o}))"},
	'M': {"{O} {c} {O}", "{o} {c} {o}", "{O} {c} '{50|1.00|\"a\"|null|true|[]|[1, 2]}'", "{O} IS {|NOT} DISTINCT FROM {O}", "{O} {|NOT} IN ({O}, '1e2', '[1,2.0]')",
		"{O} BETWEEN {O} AND {O}", "ARRAY[{o}, {o}] = ARRAY[{o}, {o}]", "array_position(ARRAY[{o}, {o}], coalesce({O}, '9.0'))::bigint", "CASE {O} WHEN {O} THEN 'same'::text END", "jsonb_typeof({O})",
		"{O}::text", "md5({O}::text)", "{O} ->> {'a'|'bb'|1}", "concat({O}, 'x')",
		"{L} {c} {{L|T}}", "{L} {c} '2026-03-29 02:30{|+02}'", "{L}::text", "concat({L}, '') || {L}", "({L} AT TIME ZONE {z})::text", "timezone({z}, {L})", "{L}::timestamptz::text",
		"date_trunc('{hour|day}', {L}, {z})::text", "date_trunc('month', {L}::date)::text", "coalesce({L}, {T})::text", "extract({epoch|hour|dow} FROM {L})::float8",
		"to_char({L} AT TIME ZONE {z}{| AT TIME ZONE 'UTC'}, 'YYYY-MM-DD HH24:MI TZH:TZM')", "to_timestamp('{5/7|12/31|05/7}/2019 {9:05|09:5|23:59}', 'MM/DD/YYYY HH24:MI')",
		"to_timestamp(to_char({L}, 'FMDD.FMMM.YYYY FMHH12:MI:SS AM'), 'DD.MM.YYYY HH12:MI:SS AM')"},
	'A': {"array_to_string(array_remove(ARRAY[{s}, {s}, {s}], {s}), ',', '-')", "array_to_string(array_remove(ARRAY[{i}, {i}, {j}], {j}), ',', '-')"},
	'T': {"{T} {+|-} INTERVAL '{1 hour|90 seconds|1 month|13 months 2 days|1 year}'", "date_trunc('{second|minute|hour|day|week|month|quarter|year}', {T}{|, {z}})",
		"date_bin({INTERVAL|} '{7 minutes|1 day}', {T}, {T})", "{T}::date::timestamptz", "to_timestamp({j})", "({T} AT TIME ZONE {z})::timestamptz", "{T}::text::timestamptz",
		"{T} {+|-} ({T} - {T})", "{T} + {j} * INTERVAL '90 minutes' / 4", "date_trunc('day', {T} AT TIME ZONE {z}) AT TIME ZONE {z}", "to_timestamp(to_char({T}, 'DD.MM.YYYY HH24'), 'DD.MM.YYYY HH24')"},
}

// intervals have days and a time that arithmetic keeps apart. Each of their fields is compared.
var intervals = []string{
	"INTERVAL '25 hours'", "INTERVAL '1 day -1.5 seconds'", "(t - w) * 2 - INTERVAL '1 hour'", "(t - w) + (m - t)", "-(t - m + INTERVAL '1 day')",
	"j * INTERVAL '1 day 13 hours'", "INTERVAL '3 days 23 hours' * e", "(t - w) / 4", "justify_hours(j * INTERVAL '2 days -13 hours')",
}

// inAllForms has expressions that are compared with each of their choices.
var inAllForms = []string{
	"{i|j} {&|#} {i|j|5}", "(~j) & 6", "i {<<|>>} {0|3|63}", "(j::int << {1|30})::bigint", "1 << 2 # j >> 1 & 7",
	"encode(convert_to({s|repeat(s, 30)}, 'UTF8'), '{hex|base64|escape}')", `{s|'\x4A 6b'::text|'a\\b\303\251'::text|(u || '\9')}::bytea::text`,
	"convert_from(decode({encode(s::bytea, 'base64')|'aG k='|'/w=='|'aGk'}, 'base64'), 'utf-8')", "decode({s|u}, '{hex|escape}')::text",
	"{md5|length|octet_length|bit_length}(s::bytea)::text", "bit_length(s)::bigint", "encode({sha224|sha256|sha384|sha512}({s::bytea|'abc'}), 'hex')",
	"to_char({j|i|d|e|-e|f|g|g - 1.25}, '{|FM}{999|0000|9,999.99|990D0|99.900|9G999G990.00|$99.9%|S999|999S|0.99MI|9999PR|\"n \"09}')",
	"to_char({t - w|m - t|INTERVAL '25:03:04.5'}, '{HH24:MI:SS|DD \"days\" hh24}')", "to_char(m::time, 'HH12:MI AM')", "to_char(t, 'HH24OF')",
	"to_timestamp('08/Jan/2027:13:17:10 {+0100|-0330}', 'DD/Mon/YYYY:HH24:MI:SS TZHTZM')",
	"{t|m|k|t::date} {+|-} make_interval({months => j::int|1, 2, 3, 4|days => j::int, secs => f|hours := j::int, mins := 90})",
	"{t|k} {+|-} (j || ' {days|months|hours}')::interval", "t + (d || ' hours')::interval", "t + ('1 day ' || abs(j) || ' min')::interval",
	"extract({day|hour|epoch} FROM make_interval(weeks => 1, hours => 9 * j::int))::float8",
	"make_timestamp{|tz}(2024, 2, 27 + j::int, 23, 5, 7.25)", "make_timestamptz(2026, 7, 1, j::int, 0, 0, 'Europe/Zurich')", "make_time(j::int, 5, 1.5)::text",
	"date_trunc('milliseconds', {m|k})", "({t|m|k|w + INTERVAL '0.5 s'|t + INTERVAL '5 ms'})::{timestamp|timestamptz}({0|1|2})",
	`quote_{literal|nullable}({s|i|b|s || '''\'})`, "format('%L and %s', {s|b|t}, i)", "array_lower(ARRAY[i], 1)::bigint", "text(i) || int8(d) || float8(j)", "s ^@ 'a'",
	"ARRAY[{s, u|i, j|d, -d|b, NULL|t, m|k|t::date|'null', 'a\"b\\c'}]::text", "array_to_string(ARRAY[{i, j|d, -d|t, m|b, b|t::date}]::text[], ';', '-')",
	"ARRAY[{j, 1|d, e|f, g|s, '3'}]::{bigint|numeric(14,1)}[]::text", "string_to_array('1,' || j, ',')::bigint[]::text", "ARRAY[t, m]::{date|timestamp}[]::text",
	"(ARRAY[i] || j)::text", "(ARRAY[k] || k)::text", "(t::date || ARRAY[w::date])::text", "(u || ARRAY[s])::text", "array_to_json(ARRAY[i, j])::jsonb",
	"{num_nulls|num_nonnulls}(i, s, NULL)::bigint", "regexp_substr(s, '(a)b+')", "regexp_count(s, 'a')::bigint", "split_part(u, ',', j::int)",
	"(p::jsonb){['a']|[0]|['bb'][1]}", "j {|NOT} BETWEEN SYMMETRIC 3 AND i", "s {ISNULL|NOTNULL}", "s {~~|!~~} 'a%'", `(s COLLATE "C") < u`,
	"$$it's $1$$ || $a$ $$ $a$ || s", "double precision '1.5' * f", "jsonb '[1]' || p",
	"i | j", "j | 1 << 4", `(s::bytea || '\x00' || u::bytea)::text`,
}

// expand returns an expression with each combination of its choices.
func expand(form string) (all []string) {
	at := hole.FindStringIndex(form)
	if at == nil {
		return []string{form}
	}
	choices := strings.ReplaceAll(form[at[0]+1:at[1]-1], " || ", " \x00 ")
	for choice := range strings.SplitSeq(choices, "|") {
		all = append(all, expand(form[:at[0]]+strings.ReplaceAll(choice, "\x00", "||")+form[at[1]:])...)
	}
	return all
}

// choices are forms of every type, for which * stands.
var choices = []string{"CASE WHEN {B} THEN {*} WHEN {B} THEN {*} END", "CASE {I} WHEN 1 THEN {*} ELSE {*} END", "coalesce({*}, {*})", "nullif({*}, {*})", "{greatest|least}({*}, {*})"}

var leaves = map[byte][]string{
	'i': {"i", "i", "j", "j", "2::bigint", "(-3)::bigint", "0::bigint"}, 'j': {"j"}, 'f': {"f", "g", "0.5::float8"}, 'd': {"d", "e", "0.10", "2.5", "(-0.005)"},
	's': {"s", "s", "u", "'a'::text", "''::text"}, 'b': {"b", "b", "true", "false"}, 't': {"t", "w", "m", "m", "TIMESTAMPTZ '2026-03-29 01:00:00.0005+00'", "TIMESTAMPTZ '2026-01-31 23:59:59.999+00'"},
	'n': {"j::int", "0", "1", "2", "5", "-1"}, 'c': {"=", "<>", "<", "<=", ">", ">="}, 'r': {"'a.'", "'^(a+)b'", "'[0-9%]+'", "'(x)?b$'"},
	'l': {"k", "k", "k", "TIMESTAMP '2026-10-25 02:00'"}, 'o': {"p", "p", "q", "q", "'[1, 2]'::jsonb", "'100'::jsonb"},
	'z': {"'Europe/Zurich'", "'america/new_york'", "'Asia/Kolkata'", "'UTC'"},
}

// values has what each column may hold, beside null.
var values = map[string][]string{
	"i": {"0", "1", "-1", "2", "7", "-7", "3037000500", "9223372036854775807", "-9223372036854775808"}, "j": {"0", "1", "-1", "2", "3", "-4", "10"},
	"f": {"0", "0.1", "0.5", "1.5", "2.5", "-2.5", "-0.125", "12345.678"}, "g": {"0", "1", "-3", "0.25", "2.675", "1e9"},
	"d": {"0.00", "0.10", "0.25", "-0.50", "2.50", "-7.05", "9999999999.99"}, "e": {"0.000", "0.100", "2.000", "-1.005", "0.049"},
	"s": {"", "a", "aab", " a b ", "é€a", "%", "a_b", "a\nb", "12", "abab"}, "u": {"", "A", "ab", "Ab,aB,", "b", "%a"}, "b": {"true", "false"},
	"t": {"2026-03-29T01:00:00.000Z", "2026-10-25T01:30:45.678Z", "2024-02-29T23:59:59.999Z", "1969-12-31T23:59:59.500Z", "2027-01-01T00:00:00.000Z"},
	"m": {"2026-03-29T01:00:00.000Z", "2026-03-29T01:00:00.000100Z", "2026-03-29T01:00:00.000999Z", "1969-12-31T23:59:59.999999Z"},
	"k": {"2026-03-29T02:30:00.000Z", "2026-10-25T02:30:00.000Z", "2026-11-01T01:30:00.000100Z", "2026-03-01T02:00:00.000Z", "2026-10-25T03:00:00.000Z"},
	"p": documents, "q": documents,
	"w": {"2026-03-29T00:59:59.999Z", "2026-11-01T05:30:00.010Z", "2025-08-31T12:00:00.000Z", "1970-01-01T00:00:00.000Z"},
}

// documents has equal JSON in different spellings, and neighbours in jsonb's order.
var documents = []string{
	`{"a":1,"bb":[1,2]}`, `{"bb":[1.0,2],"a":1}`, `{"a":0,"bb":[1,2],"a":1}`, `{"\u0061":[9],"c":null}`, `{"c":null,"a":[100]}`, `{"bb":{"a":1}}`, `{}`, `[]`, `[[]]`, `[null]`,
	`[1,2]`, `[3]`, `9`, `1e2`, `100.0`, `-0.0`, `0`, `-9`, `-9.5`, `0.05`, `"a"`, `"\u0061"`, `"ab"`, `"é"`, `""`, `true`, `false`, `null`,
}

// sample is an expression, and the numbers of the parts that it is made of.
type sample struct {
	text  string
	parts []int
}

type generator struct {
	*rand.Rand
	all []sample // each after its own parts
}

func (g *generator) pick(list []string) string { return list[g.IntN(len(list))] }

var hole = regexp.MustCompile(`\{[^{}]*\}`)

// expression adds an expression of a type, and returns its number.
func (g *generator) expression(typ byte, depth int) int {
	p := sample{text: g.pick(grammar[typ])}
	if g.IntN(5) == 0 && !strings.ContainsRune("BAM", rune(typ)) {
		p.text = strings.ReplaceAll(g.pick(choices), "*", string(typ))
	}
	for hole.MatchString(p.text) {
		p.text = hole.ReplaceAllStringFunc(p.text, func(h string) string {
			switch {
			case len(h) > 3:
				return g.pick(strings.Split(h[1:len(h)-1], "|"))
			case leaves[h[1]] != nil || depth == 0 || g.IntN(3) == 0:
				return g.pick(leaves[h[1]|' '])
			}
			p.parts = append(p.parts, g.expression(h[1], depth-1))
			return "(" + g.all[p.parts[len(p.parts)-1]].text + ")"
		})
	}
	g.all = append(g.all, p)
	return len(g.all) - 1
}

func literal(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// row returns a row, and its values in SQL.
func (g *generator) row() (row []crdt.Value, written []string) {
	for _, c := range columns[:len(values)] {
		s := g.pick(values[c.name])
		v := crdt.Text(s)
		switch c.Base() {
		case Bool:
			v = crdt.Bool(s == "true")
		case Int:
			v, _ = crdt.ParseNumber(s)
		case Float:
			f, _ := strconv.ParseFloat(s, 64)
			v = crdt.Float(f)
		case Decimal:
			v, _ = crdt.ParseDecimal(s)
		}
		if s = literal(s); g.IntN(7) == 0 {
			v, s = crdt.Null(), "NULL"
		}
		row, written = append(row, v), append(written, s)
	}
	return row, written
}

// answers is a function that gives a JSON array with an item for each row: its value in an array, or the error.
const answers = `CREATE FUNCTION answers(e text) RETURNS jsonb LANGUAGE plpgsql SET timezone = 'UTC' AS $$
DECLARE all_ jsonb = '[]'; one jsonb; n int;
BEGIN
  FOR n IN SELECT id FROM r ORDER BY id LOOP
    BEGIN EXECUTE 'SELECT jsonb_build_array(' || e || ') FROM r WHERE id = ' || n INTO one;
    EXCEPTION WHEN data_exception THEN one = to_jsonb(SQLERRM); END;
    all_ = all_ || jsonb_build_array(one);
  END LOOP;
  RETURN all_;
END $$`

func TestExpressionsGiveWhatPostgreSQLGives(t *testing.T) {
	server := postgres.Serve(t)
	g := &generator{Rand: rand.New(rand.NewPCG(*seed, 0))}
	var rows [][]crdt.Value
	var inserted []string
	for id := range 16 {
		row, written := g.row()
		rows, inserted = append(rows, row), append(inserted, fmt.Sprintf("(%d, %s)", id, strings.Join(written, ", ")))
	}
	for i := range *trees {
		g.expression("IFDSBT"[i%6], 2)
	}
	for range 20 {
		g.expression('A', 1)
	}
	for i := range *trees / 2 {
		g.expression("LOMM"[i%4], 2)
	}
	for _, interval := range intervals {
		for _, field := range []string{"day", "hour", "minute", "second"} {
			g.all = append(g.all, sample{text: fmt.Sprintf("extract(%s FROM %s)::float8", field, interval)})
		}
	}
	for _, form := range inAllForms {
		g.all = append(g.all, lists.Map(expand(form), func(text string) sample { return sample{text: text} })...)
	}
	declared := lists.Map(columns[:len(values)], func(c column) string { return c.name + " " + c.declared })
	server.Query(t, "CREATE TABLE r (id int, "+strings.Join(declared, ", ")+")")
	server.Query(t, "INSERT INTO r VALUES "+strings.Join(inserted, ", "))
	server.Query(t, answers)
	texts := strings.Join(lists.Map(g.all, func(p sample) string { return literal(p.text) }), ", ")
	decoder := json.NewDecoder(strings.NewReader(server.Query(t, "SELECT jsonb_agg(answers(e) ORDER BY n)::text FROM unnest(ARRAY["+texts+"]) WITH ORDINALITY a(e, n)")))
	decoder.UseNumber()
	var theirs [][]any
	if err := decoder.Decode(&theirs); err != nil {
		t.Fatal(err)
	}
	compare(t, g.all, rows, inserted, theirs)
}

// compare excuses an expression on a row where one of its parts fails, unless both sides have a value.
func compare(t *testing.T, all []sample, rows [][]crdt.Value, inserted []string, theirs [][]any) {
	type place struct{ sample, row int }
	failed, counts := make(map[place]bool), make(map[string]int)
	for i, p := range all {
		x, err := translate(p.text)
		program, err2 := compile(x.String())
		if err != nil || err2 != nil {
			t.Errorf("%s\n  as %s: %v, %v", p.text, x, err, err2)
			continue
		}
		if numbers := expr.Tree(program).Numbers; x.Type.Kind == Int && !x.Type.Fraction && numbers != expr.Integers {
			t.Errorf("%s\n  as %s is no column of integers", p.text, x)
		}
		for r, row := range rows {
			v, err := program.Eval(row)
			want, has := theirs[i][r].([]any)
			inPart := !lists.All(p.parts, func(n int) bool { return !failed[place{n, r}] })
			failed[place{i, r}] = err != nil || !has || inPart
			switch {
			case err == nil && has && equal(v, x.Type, want[0]):
				counts[map[bool]string{false: "equal", true: "both null"}[v.IsNull()]]++
			case err != nil && !has:
				counts["both fail"]++
			case (err != nil || !has) && inPart:
				counts["excused"]++
			case counts["different"] < 20:
				t.Errorf("%s\n  as %s\n  of %q\n  gives %s, %v; PostgreSQL %q", p.text, x, inserted[r], v.AppendJSON(nil), err, theirs[i][r])
				fallthrough
			default:
				counts["different"]++
			}
		}
	}
	if t.Logf("%d expressions: %v", len(all), counts); counts["equal"] < 20*counts["excused"] {
		t.Error("too many results are excused")
	}
}

// equal reports whether a value is of its type, and the one that PostgreSQL gives in JSON.
func equal(v crdt.Value, typ Type, want any) bool {
	if typ.IsJSON() && !v.IsNull() {
		return postgres.SameJSON(v.Text(), want)
	}
	switch want := want.(type) {
	case bool:
		return typ.Kind == Bool && v == crdt.Bool(want)
	case string:
		if at, ok := instant(want); typ.IsTime() {
			return ok && v == crdt.Text(times.MicroText(at.UnixMicro()))
		}
		return typ.Base() == Text && v == crdt.Text(want)
	case json.Number:
		if f, _ := want.Float64(); typ.Kind == Float {
			return v == crdt.Float(f)
		}
		exact, _ := new(big.Rat).SetString(string(want))
		got, ok := new(big.Rat).SetString(string(v.AppendJSON(nil)))
		return ok && got.Cmp(exact) == 0 && (typ.Kind == Int && v.Kind() == crdt.KindInt || typ.Kind == Decimal && v.Kind() == crdt.KindDecimal && (typ.Scale < 0 || v.Scale() == typ.Scale))
	}
	return v.IsNull()
}
