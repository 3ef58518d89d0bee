package transpile_test

import (
	"math/rand/v2"
	"regexp"
	"strings"
)

// column is one of the table r. Its values repeat down the rows, and "-" is null.
type column struct {
	name, typ string
	values    []string
}

const rowCount = 12

func valuesOf(s string) []string { return strings.Split(s, "|") }

var columns = []column{
	{"id", "INT", valuesOf("0|1|2|3|4|5|6|7|8|9|10|11")},
	{"ts", "TIMESTAMP(3)", valuesOf("2026-03-01 10:00:00|2026-03-01 10:01:00|2026-03-01 10:01:30|2026-03-01 10:03:00|2026-03-01 10:04:00|2026-03-01 10:04:59.999|" +
		"2026-03-01 10:05:00|2026-03-01 10:07:00|2026-03-01 10:09:00|2026-03-01 10:10:00|2026-03-01 10:14:00|2026-03-01 10:15:00")},
	{"k", "STRING", valuesOf("a|b|a|-|a")},
	{"i", "INT", valuesOf("7|-7|2147483647|0|-|1|-2147483648|46341|125|2|2000000000")},
	{"j", "INT", valuesOf("2|0|-1|3|1|-|-4|10")},
	{"h", "SMALLINT", valuesOf("300|-|32767|-5|1")},
	{"l", "BIGINT", valuesOf("1772359507|-1|-|3000000000|0|1792891800|15")},
	{"f", "DOUBLE", valuesOf("2.5|2.7|-2.5|3|0.1|12345678.9|0.0001|-|2.675|1e10|0|-0.5")},
	{"g", "FLOAT", valuesOf("0.1|1.5|-|47.376888|-3|1000.25|2.675")},
	{"d", "DECIMAL(8, 2)", valuesOf("2.70|-2.50|0.10|999999.99|0.00|100.00|-|1.05|-0.49")},
	{"e", "DECIMAL(30, 10)", valuesOf("3.0000000000|-|0.0000000007|12345678901234567890.1234567891|-1.0050000000")},
	{"b", "BOOLEAN", valuesOf("true|false|-|true|true")},
	{"s", "STRING", valuesOf("a1-b2-c3||-|hello wORLD| a b |é€a|a/b//c/|50%_a|a\\b|ab\n|aab|123")},
	{"u", "STRING", valuesOf("a|b|a||-|%a|/")},
	{"n", "STRING", valuesOf("12|-12.7| 7 |1e3|x||-|3000000000|.5|TRUE|1d|+1.5%")},
	{"c", "STRING", valuesOf("2026-03-01 10:05:07|2026-03-01|2026-3-1 1:2:3|2026-02-30 00:00:00|2026-03-01T10:05:07.250Z|2026-03-01 10:05:07.123456|-|x|" +
		"20260301|01/Mar/2026:10:05:07 +0200|2026-10-25 02:30:00|2026-03-29 02:30:00")},
	{"o", "STRING", valuesOf(`{"a": 1, "b": {"c": "x"}}|{"a": "é\n", "b": [1, {"c": 2.50}]}|{"a": null}|{"a": 2.50, "b": {}}|{"a": |-||[1, 2]|{"a": true, "a": false}|` +
		`{"a": 1e3, "b c": 5}|"a"|{"a": 12345678901234567890, "b": [0.00000001]}`)},
	{"p", "STRING", valuesOf("https://me@example.com:8080/a/b?x=1&y=a%20b#top|http://example.com|example.com/a|-|HTTP://Example.com?y=|/a?y=1|a+b%zz~*")},
	{"a", "DATE", valuesOf("2026-03-01|2024-02-29|-|2026-01-31|1969-12-31|2027-01-01|2025-12-28")},
	{"t", "TIMESTAMP(3)", valuesOf("2026-03-01 10:05:07.25|2026-01-31 23:59:59.999|2024-02-29 00:00:00|-|2026-10-25 02:30:00|2026-03-29 02:30:00|2025-12-31 12:00:00.001|2026-02-28 11:00:00")},
	{"m", "TIMESTAMP(6)", valuesOf("2026-03-01 10:05:08.2501|2026-02-28 09:00:00|-|2026-04-01 00:00:00.000999|2026-01-25 01:00:00")},
	{"w", "TIMESTAMP_LTZ(3)", valuesOf("2026-03-01 23:30:07.25|-|2026-10-25 01:30:00|2026-03-29 01:00:00|2025-12-31 23:00:00|2026-07-04 12:00:00.5")},
}

// grammar has the forms of expressions by their type: I, F, D, S, B, A and T for integers, floats, decimals, texts, booleans, dates and times, and
// G for aggregates. {I} is a part, {i} a leaf, and {a;b} one of the two. Few forms make Flink's job fail, since each that does costs several jobs.
var grammar = map[byte][]string{
	'I': {"{I} {+;-;*} {I}", "{I} / {n}", "{I} % {n}", "MOD({I}, {n})", "-{I}", "{ABS;FLOOR}({I})", "SIGN(i)", "{GREATEST;LEAST}({I}, {I})", "{ROUND;TRUNCATE}({i;l}, {1;-1})",
		"CAST({I} AS {INT;TINYINT;BIGINT})", "CAST({F} AS {INT;SMALLINT;BIGINT})", "CAST({D} AS {INT;SMALLINT;BIGINT})", "CAST({B} AS INT)",
		"TRY_CAST(n AS {INT;BIGINT})", "CAST(CAST(d AS STRING) AS INT)", "{CHAR_LENGTH;ASCII}({S})", "POSITION({S} IN {S})", "{INSTR;LOCATE}({S}, {S})",
		"EXTRACT({YEAR;QUARTER;MONTH;WEEK;DAY;DOY;DOW;ISODOW;ISOYEAR;HOUR;MINUTE;SECOND;MILLISECOND;EPOCH;DECADE;CENTURY} FROM {T})",
		"EXTRACT({YEAR;WEEK;DOW;EPOCH} FROM {A})", "{YEAR;QUARTER;WEEK;DAYOFYEAR;DAYOFMONTH;DAYOFWEEK;HOUR;SECOND}({T})",
		"TIMESTAMPDIFF({SECOND;MINUTE;DAY;WEEK;MONTH;QUARTER;YEAR}, {l}, {l})", "TIMESTAMPDIFF({HOUR;DAY;MONTH}, {A}, {l})", "TIMESTAMPDIFF({DAY;MONTH}, a, DATE '2026-02-28')",
		"TIMESTAMPDIFF(MINUTE, w, TO_TIMESTAMP_LTZ(l, 0))", "UNIX_TIMESTAMP(c)", "UNIX_TIMESTAMP(c, {p})", "UNIX_TIMESTAMP(CAST({T} AS STRING))",
		"CARDINALITY(SPLIT({S}, '/'))", "CARDINALITY(STR_TO_MAP(s{;, '-', 'b'}))", "ARRAY[i, j][2]", "ARRAY_POSITION(ARRAY[i, 2], j)", `JSON_VALUE(o, '$.["b c"]' RETURNING INTEGER)`},
	'F': {"{F} {+;-;*} {F}", "{F} {+;*} {I}", "{D} {-;*} {F}", "{F} / {n}", "{I} / {2e0;g}", "-{F}", "{ABS;CEIL;FLOOR;SIGN}({F})", "{ROUND;TRUNCATE}({f}{;, 2;, -1})",
		"CAST({I} AS {DOUBLE;FLOAT})", "CAST({D} AS {DOUBLE;FLOAT})", "CAST({F} AS {DOUBLE;FLOAT})", "TRY_CAST(n AS {DOUBLE;FLOAT})", "COALESCE({F}, {D})",
		"g {*;-} f", "CASE WHEN {B} THEN g ELSE f END", "{COALESCE;GREATEST}(g, f)", "SQRT(ABS({F}))", "{RADIANS;DEGREES}({F})", "{PI;E}() * {F}"},
	'E': {"{SIN;COS;TAN;ATAN;TANH}({F})", "{LN;LOG;LOG2;LOG10;COT}(ABS({f}) + 1)", "{EXP;SINH;COSH}(j)", "{ASIN;ACOS}(j / 10.0)", "POWER({f}, {2;3})", "POWER(ABS({d}), 0.3)",
		"ATAN2(f, j)", "LOG(3, ABS(f) + 1)"},
	'D': {"{D} {+;-;*} {D}", "{D} {+;*} {I}", "{D} / {n}", "{I} / {100.0;0.3}", "{D} / {e;1.5}", "{D} % {0.3;7}", "-{D}", "{ABS;CEIL;FLOOR;SIGN}({D})", "{ROUND;TRUNCATE}({D}{;, 1;, 4;, -1})",
		"CAST({D} AS DECIMAL{;(7, 1);(38, 18)})", "CAST({I} AS DECIMAL(10, 2))", "CAST({f} AS DECIMAL(12, {2;9}))", "TRY_CAST(n AS DECIMAL(6, 1))", "CASE WHEN {B} THEN {D} ELSE {I} END",
		"IF({B}, {D}, {I})", "IF({B}, {I}, {D})", "IFNULL({I}, {D})", "GREATEST(d, -d)"},
	'S': {"{S} || {S}", "CONCAT({S}, {S}, 'x')", "CONCAT_WS({S}, {S}, {S})", "{LOWER;UPPER;INITCAP;REVERSE;TRIM;LTRIM;RTRIM}({S})", "TRIM({LEADING;BOTH} 'a' FROM {S})", "BTRIM({S}, u)", "LEAST({S}, {S})",
		"{LEFT;RIGHT;REPEAT}({S}, {j})", "{LPAD;RPAD}({S}, {j}, {s})", "SUBSTRING({S} FROM {j})", "{SUBSTRING;SUBSTR}({S}, {j}, {j})", "REPLACE({S}, {S}, {S})",
		"OVERLAY({S} PLACING {s} FROM {j}{; FOR 2; FOR j})", "SPLIT_INDEX({S}, {'/';'-b';47}, {j})", "SPLIT({S}, '/')[2]", "ARRAY_JOIN(ARRAY[s, u], '+'{;, '?'})", "TRANSLATE({S}, 'ab', u)", "CHR(h)",
		"STR_TO_MAP(p, '&', '=')['y']", "STR_TO_MAP(s, '/', '-')['a1']", "UPPER(u || 'ß')", "HEX({i})",
		"{MD5;SHA1;HEX;TO_BASE64;URL_ENCODE}({S})", "LEFT(SHA2({S}, {224;256;512}), 9)", "FROM_BASE64(TO_BASE64({S}))", "URL_{EN;DE}CODE(p)", "PARSE_URL(p, '{HOST;PATH;QUERY;REF;PROTOCOL;FILE;AUTHORITY;USERINFO}')",
		"PARSE_URL(p, 'QUERY', 'y')", "REGEXP_EXTRACT({S}, {r}{;, 1})", "REGEXP_SUBSTR({S}, {r})", `REGEXP_REPLACE({S}, {r}, '{#;;$1;\\}')`,
		"CAST({I} AS STRING)", "CAST({F} AS STRING)", "CAST({D} AS STRING)", "CAST({B} AS STRING)", "CAST({A} AS STRING)", "CAST({T} AS STRING)", "CAST({S} AS {VARCHAR;CHAR}(3))", "IF({B}, 'no', 'longer')",
		"CASE WHEN {B} THEN 'no' ELSE 'longer' END", "DATE_FORMAT({T}, '{yyyyMMdd/HH:mm;yy-M-d h:m:s a;EEE, dd MMM;EEEE MMMM D;YYYY-ww;ss.SSSSSS S;''at'' H}')", "DATE_FORMAT(c, 'dd.MM. HH')", "FROM_UNIXTIME(l)", "FROM_UNIXTIME(l, {p})",
		"CONVERT_TZ(c, 'Europe/Zurich', '{UTC;GMT+08:00}')", "JSON_VALUE(o, '{$.a;lax $.a;$.b.c;$.b[1].c;$.b[0];$.b;$[1];$}')", "JSON_VALUE(o, '{;lax }$.a' DEFAULT 'e' ON EMPTY DEFAULT 'f' ON ERROR)",
		"JSON_QUERY(o, '{$.a;$.b;lax $.b}')", "JSON_OBJECT('z' VALUE {s;i;f;d;b}, KEY 'a' VALUE JSON_ARRAY(j, u))", "JSON_STRING({s;d})"},
	'B': {"{I} {c} {I}", "{F} {c} {F}", "{D} {c} {D}", "{D} {c} {I}", "{F} {c} {D}", "g {=;>} {0.1;1e-1}", "{S} SIMILAR TO '{a%;(a|b)+;a.b;[0-9]+;ab_}'", "{S} {c} {S}", "{T} {c} {T}", "{T} {c} '2026-03-01 23:45:00'", "{A} {c} '2026-03-01'",
		"{B} {AND;OR;=} {B}", "NOT {B}", "{S} IS NULL", "{B} IS {;NOT} {TRUE;FALSE}", "{I} IS DISTINCT FROM {I}", "{I} {;NOT} IN (1, 7, j)", "{S} {;NOT} IN ('a', 'aab')", "{D} BETWEEN {D} AND {I}",
		`{S} LIKE '{a%;%b_;%\%%;a\b;_%a;%\_a}'`, "{S} LIKE u", "s LIKE '%!%!_a' ESCAPE '!'", "REGEXP({S}, {r})", "{STARTSWITH;ENDSWITH}({S}, {S})", "IS_{DIGIT;ALPHA}({S})",
		"TRY_CAST(n AS BOOLEAN)", "CAST({I} AS BOOLEAN)", "JSON_EXISTS(o, '{$.a;lax $.a;$.b[1]}')", "o IS JSON{; OBJECT; SCALAR}", "ARRAY_CONTAINS(ARRAY[i, 2], j)"},
	'A': {"CAST({T} AS DATE)", "TRY_CAST(c AS DATE)", "TO_DATE(CAST({T} AS STRING))", "TO_DATE(DATE_FORMAT({T}, 'yyyyMMdd'), 'yyyyMMdd')", "{A} {+;-} INTERVAL '1' {DAY;MONTH}",
		"TIMESTAMPADD({DAY;MONTH}, {j}, {A})", "FLOOR({A} TO {MONTH;WEEK;YEAR})"},
	'T': {"{T} {+;-} INTERVAL {'90' SECOND;'1' MONTH;'100' DAY(3);'1 02:30' DAY TO MINUTE}", "{T} + j * INTERVAL '1' HOUR", "TIMESTAMPADD({SECOND;WEEK;MONTH;YEAR}, {j}, {T})", "TIMESTAMPADD(HOUR, 5, {A})", "GREATEST(t, m)",
		"FLOOR({T} TO {SECOND;MINUTE;HOUR;DAY;WEEK;MONTH;QUARTER;YEAR})", "CEIL({T} TO {MINUTE;HOUR;DAY})", "CAST({T} AS TIMESTAMP{;(0);(1);(3);_LTZ(3);_LTZ(0)})", "CAST({A} AS TIMESTAMP{;_LTZ}(3))",
		"TRY_CAST(c AS TIMESTAMP{;(3);_LTZ(3)})", "CAST(CAST({T} AS STRING) AS TIMESTAMP(3))", "TO_TIMESTAMP(c)",
		"TO_TIMESTAMP_LTZ(c, 'yyyy-MM-dd HH:mm:ss'{;, 'Europe/Zurich'})", "TO_TIMESTAMP(c, {p})", "TO_TIMESTAMP(FROM_UNIXTIME(l))", "TO_TIMESTAMP_LTZ({l;f;d}, {0;3})"},
	'G': {"{SUM;AVG;MIN}({i})", "{SUM;AVG;MAX}({d})", "{SUM;AVG}(CAST(j AS DOUBLE))", "COUNT({*;s;DISTINCT u})", "SUM({i}) / COUNT(*)", "SUM(d) / COUNT(*)", "ROUND(AVG({d}), 1)", "100.0 * COUNT(j) / COUNT(*)",
		"{FIRST;LAST}_VALUE({j;s;d})", "LISTAGG(s{;, '+'})", "CAST({MIN;MAX}({a;t;m;g}) AS STRING)", "SUM(CASE WHEN {B} THEN 1 ELSE 0 END)", "ROUND({STDDEV_POP;VAR_SAMP}(CAST(j AS DOUBLE)), 6)"},
}

// choices are forms of most types, for which * stands.
var choices = []string{"CASE WHEN {B} THEN {*} ELSE {*} END", "IF({B}, {*}, {*})", "{COALESCE;IFNULL;NULLIF}({*}, {*})"}

var leaves = map[byte][]string{
	'i': {"i", "i", "j", "h", "l", "3"}, 'f': {"f", "f", "g"}, 'd': {"d", "d", "e", "0.05"}, 's': {"s", "s", "s", "u", "'a'"}, 'b': {"b"}, 'a': {"a"},
	't': {"t", "m", "w"}, 'l': {"t", "m", "TIMESTAMP '2026-03-31 10:05:07'"}, 'j': {"j", "j", "0", "2", "-2"}, 'n': {"NULLIF(j, 0)", "3", "h"},
	'c': {"=", "<>", "<", ">="}, 'r': {"'a(.)'", "'([0-9])'", `'^(\w)+'`, "'(x)?b$'", "'(b*)'"},
	'p': {"'yyyy-MM-dd HH:mm:ss'", "'yyyy-MM-dd'", "'yyyyMMdd'", "'yyyy-MM-dd''T''HH:mm:ss.SSSX'", "'dd/MMM/yyyy:HH:mm:ss Z'", "'yyyy-MM-dd hh:mm:ss'"},
}

const aggregates = "{G} AS x, {G} AS y, {G} AS z, {G} AS v"

// queries are the forms of jobs.
var queries = []string{
	"SELECT k, " + aggregates + " FROM r GROUP BY k",
	"SELECT " + aggregates + ", AVG(j) FILTER (WHERE b) AS p, LISTAGG(DISTINCT k) AS o FROM r WHERE {B} OR id < 6",
	"SELECT q, " + aggregates + " FROM (SELECT *, {I} AS q FROM r) GROUP BY q",
	"SELECT window_start, " + aggregates + " FROM TABLE(TUMBLE(TABLE r, DESCRIPTOR(ts), INTERVAL '5' MINUTE)) GROUP BY window_start, window_end",
	"SELECT CAST(HOP_END(ts, INTERVAL '2' MINUTE, INTERVAL '6' MINUTE) AS STRING) AS q, AVG({i}) AS x FROM r GROUP BY HOP(ts, INTERVAL '2' MINUTE, INTERVAL '6' MINUTE)",
	"SELECT SESSION_END(ts, INTERVAL '1' MINUTE) AS q, SUM({i}) AS x FROM r GROUP BY SESSION(ts, INTERVAL '1' MINUTE)",
	"SELECT id, q FROM (SELECT id, ROW_NUMBER() OVER (PARTITION BY k ORDER BY {j;d;t;f} {ASC;DESC}, id) AS q FROM r) WHERE q <= 2",
	"SELECT id, {SUM;AVG}({i}) OVER v AS x, {FIRST;LAST}_VALUE(j) OVER v AS y, AVG(d) OVER v AS z FROM r WINDOW v AS (PARTITION BY k ORDER BY ts{; ROWS 2 PRECEDING})",
	"SELECT id, LAG({i}{;, 2;, 1, 0}) OVER (ORDER BY ts) AS x FROM r",
	"SELECT x.id, y.id AS q, x.d / y.h AS z FROM r x {;LEFT;FULL} JOIN r y ON x.k = y.k AND x.j < y.j",
	"SELECT x.id, TIMESTAMPDIFF(MINUTE, x.ts, y.ts) AS q FROM r x, r y WHERE x.k = y.k AND y.ts BETWEEN x.ts AND x.ts + INTERVAL '4' MINUTE",
	"SELECT id, CAST(x AS STRING) AS y FROM (SELECT id, {D} AS x FROM r UNION ALL SELECT id, {I} FROM r)",
	"SELECT k, STDDEV(j) AS x, VAR_POP(j) AS y, STDDEV_POP(d) AS z, VAR_SAMP(d) AS v, AVG(d) AS q FROM r GROUP BY k",
	"SELECT AVG(x) AS y, SUM(z) / 7 AS q FROM (SELECT k, SUM({i}) AS x, AVG({d}) AS z FROM r GROUP BY k)",
}

type generator struct{ *rand.Rand }

func (g generator) pick(list []string) string { return list[g.IntN(len(list))] }

var (
	hole        = regexp.MustCompile(`\{[^{}]*\}`)
	alternative = regexp.MustCompile(`\{[^{}]*;[^{}]*\}`)
)

func formsOf(typ byte) []string {
	forms := append([]string(nil), grammar[typ]...)
	for _, form := range choices {
		if strings.Contains("IFDSAT", string(typ)) {
			forms = append(forms, strings.ReplaceAll(form, "*", string(typ)))
		}
	}
	return forms
}

// variants returns a form with each of its alternatives.
func variants(form string) (all []string) {
	first := alternative.FindString(form)
	if first == "" {
		return []string{form}
	}
	for one := range strings.SplitSeq(first[1:len(first)-1], ";") {
		all = append(all, variants(strings.Replace(form, first, one, 1))...)
	}
	return all
}

// fill fills the holes of a form, with parts down to a depth.
func (g generator) fill(form string, depth int) string {
	return hole.ReplaceAllStringFunc(g.pick(variants(form)), func(h string) string {
		if h[1] != 'G' && (leaves[h[1]] != nil || depth <= 0 || g.IntN(3) == 0) {
			return g.pick(leaves[h[1]|' '])
		}
		return "(" + g.fill(g.pick(formsOf(h[1])), depth-1) + ")"
	})
}
