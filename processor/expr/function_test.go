package expr

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/times"
)

// expect holds expressions to their results, which are written as in semantics.
func expect(t *testing.T, cases map[string]string) {
	t.Helper()
	for src, want := range cases {
		if got := evaluate(src); got != want && (!strings.ContainsAny(want[:1], "!?") || got[0] != want[0] || !strings.Contains(got, want[1:])) {
			t.Errorf("%.200s\n gives %.200s\n  want %s", src, got, want)
		}
	}
}

func TestFunctionsOfTextsCountCharactersFromZero(t *testing.T) {
	expect(t, map[string]string{
		`substring("aé€d", 1, 2)`: `"é€"`, `substring(t, 1)`: `"bc"`, `substring(t, -1, 2)`: `"A"`, `substring(t, 9)`: `""`, `substring(t, least, most)`: `""`,
		`substring(t, 0, -1)`: `!negative count`, `substring(t, f)`: `!whole number`, `substring(t, floor(f))`: `"c"`, `substring(t, 0, null)`: `null`,
		`left(u, 1)`: `"é"`, `left(t, -1)`: `"Ab"`, `right(u, 1)`: `"€"`, `right(t, -1)`: `"bc"`, `right(t, least)`: `""`, `right(t, most)`: `"Abc"`,
		`position(u, "€")`: `1`, `position(t, "x")`: `-1`, `position(t, "")`: `0`,
		`split("a/b/c", "/", 1)`: `"b"`, `split("a/b/c", "/", -1)`: `"c"`, `split("a/b", "/", 2)`: `""`, `split("a/b", "/", -3)`: `""`, `split(t, "", 0)`: `"Abc"`,
		`split("a//b", "/")[1]`: `""`, `split("a/b", "/")[2]`: `null`, `split(t, "")[0]`: `"Abc"`,
		`replace("a.b.c", ".", "::")`: `"a::b::c"`, `replace(t, "", "x")`: `"Abc"`, `replace(raw12, "1", "")`: `"2"`,
		`trim("xxaxy", "yx")`: `"a"`, `ltrim(" a ")`: `"a "`, `rtrim("1.500", "0")`: `"1.5"`, `trim(" a", "")`: `" a"`, `trim(t, null)`: `null`,
		`lpad("7", 3, "0")`: `"007"`, `rpad(u, 5, "ab")`: `"é€aba"`, `lpad(t, 2)`: `"Ab"`, `lpad(t, -1)`: `""`, `lpad(t, least)`: `""`, `rpad(t, 4)`: `"Abc "`,
		`concat(t, null, i, yes)`: `"Abc7true"`, `concat(null)`: `""`,
		`like(t, "A%")`: `true`, `like(u, "__")`: `true`, `like(t, "%b")`: `false`, `like("5%", "_\\%")`: `true`, `like("55", "_\\%")`: `false`,
		`like("abab", "%ab")`: `true`, `like(empty, "%%")`: `true`, `like(t, empty)`: `false`,
	})
}

func TestFunctionsRefuseToMakeLongTexts(t *testing.T) {
	const wide = `lpad("", 10000000, "x")`
	expect(t, map[string]string{
		`len(` + wide + `)`: `10000000`, `lpad(t, most)`: `!more than 10 MiB`, `rpad(t, 10000000, u)`: `!more than 10 MiB`,
		`replace(` + wide + `, "x", ` + wide + `)`: `!more than 10 MiB`, `concat(` + wide + `, ` + wide + `)`: `!more than 10 MiB`,
		`regexp_replace(` + wide + `, "x+", "$0$0")`: `!more than 10 MiB`, `like(t, ` + wide + `)`: `!more than 1024 bytes`,
	})
}

func TestAProgramKeepsNoLongTextThatItsLiteralsMake(t *testing.T) {
	for src, kept := range map[string]bool{`lpad("", 100, "x")`: true, `lpad("", 1000000, "x")`: false} {
		p, _, err := compile(src)
		if err != nil {
			t.Fatal(err)
		}
		if n := testing.AllocsPerRun(1, func() { _, _ = p.Eval(nil) }); (n == 0) != kept {
			t.Errorf("%s: %v allocations", src, n)
		}
	}
}

func TestRegularExpressionsMatchExtractAndReplace(t *testing.T) {
	expect(t, map[string]string{
		`t matches "b."`: `true`, `t not matches "^b"`: `true`, `null matches "a"`: `null`, `i matches "7"`: `!takes a text`,
		"extract(\"/v12/x\", `v(\\d+)`)": `"12"`, `extract(t, "b.")`: `"bc"`, `extract(t, "(A)(b)", 2)`: `"b"`, `extract(t, "x")`: `null`, `extract(t, "(x)?b")`: `null`,
		`regexp_replace("a1b2", "([a-z])([0-9])", "$2$1$$")`: `"1a$2b$"`, `regexp_replace("aaa", "a", "b", 2)`: `"bba"`,
		`t matches t`: `?must be written out`, `t matches "("`: `?missing closing )`, `extract(t, "(a)", 2)`: `?no group 2`,
		`regexp_replace(t, "a", "$1")`: `?names no group`, `regexp_replace(t, "a", "$")`: `?names no group`,
	})
}

func TestAHugeRegularExpressionIsRefused(t *testing.T) {
	expect(t, map[string]string{
		`t matches "a{1000}b{900}"`: `false`, `t matches "(abc){1000}"`: `?too large`, `t matches "(a{1000}){1000}"`: `?invalid repeat count`,
		`t matches "[` + strings.Repeat("a", MaxPattern) + `]"`:        `?too large`,
		strings.Repeat(`t matches ""||`, MaxPatterns) + `t matches ""`: `?too many regular expressions`,
	})
}

func TestFunctionsOfTimesFollowTheirZone(t *testing.T) {
	const night, zurich = `"2026-10-25T01:30:45.678Z"`, `, "Europe/Zurich")` // the second time that its clocks show 02:30
	expect(t, map[string]string{
		`timestamp("2026-03-05 10:00+01")`: `"2026-03-05T09:00:00.000Z"`, `timestamp(f, "s")`: `"1970-01-01T00:00:02.500Z"`,
		`timestamp(j, "us")`: `"1969-12-31T23:59:59.999Z"`, `timestamp(raw12, "ms")`: `"1970-01-01T00:00:00.012Z"`,
		`timestamp("2026-03-05", "ms")`: `"2026-03-05T00:00:00.000Z"`, `timestamp(decimal("1.001", 3), "s")`: `"1970-01-01T00:00:01.001Z"`,
		`millis(timestamp(i, "s"))`: `7000`, `timestamp(null)`: `null`, `timestamp(t)`: `!no time`, `timestamp(most, "ms")`: `!no time`,
		`hour(i)`: `!without a unit`, `hour(1)`: `?a number has no unit`, `timestamp(1, "h")`: `?has the unit "h"`,

		`hour(` + night + `)`: `1`, `hour(` + night + zurich: `2`, `minute(` + night + `, "Asia/Kolkata")`: `0`, `second(` + night + `)`: `45`,
		`weekday(` + night + `)`: `7`, `day(` + night + `, "America/New_York")`: `24`, `week("2027-01-01")`: `53`, `quarter(` + night + `)`: `4`,
		`yearday("2024-12-31")`: `366`, `month(` + night + `) + year(` + night + `)`: `2036`, `hour(t, "Europe/Zurik")`: `?did you mean "Europe/Zurich"`,

		`truncate_time(` + night + `, "hour"` + zurich: `"2026-10-25T01:00:00.000Z"`, `truncate_time(` + night + `, "day"` + zurich: `"2026-10-24T22:00:00.000Z"`,
		`truncate_time("2026-01-01", "week")`: `"2025-12-29T00:00:00.000Z"`, `truncate_time("2026-06-30", "quarter")`: `"2026-04-01T00:00:00.000Z"`,
		`truncate_time("0001-01-01T12:00Z", "year"` + zurich: `!not in the years`, `truncate_time(t, "eon")`: `?has the unit`,
		`bin_time("1969-12-31T23:59Z", 300000)`: `"1969-12-31T23:55:00.000Z"`, `bin_time(` + night + `, 0)`: `!above 0`,
		`add_months("2024-01-31", 1)`: `"2024-02-29T00:00:00.000Z"`, `add_months("2024-01-31", most)`: `!not in the years`,
		`to_zone(` + night + zurich: `"2026-10-25T02:30:45.678Z"`, `from_zone("2026-10-25T02:30"` + zurich: `"2026-10-25T00:30:00.000Z"`,
		`format_time(` + night + `, "Mon 15:04 -07"` + zurich: `"Sun 02:30 +01"`, `format_time(t, "%Y")`: `?has the layout`,
		`parse_time("05.03.2026", "02.01.2006"` + zurich: `"2026-03-04T23:00:00.000Z"`, `parse_time(t, "02.01.2006")`: `!no time in its layout`,
		`parse_time(t, "15:04")`: `?lacks the year`,
	})
	for ms := int64(times.Min); ms <= times.Max; ms += 98_765_432_101 {
		if got, want := times.Text(ms), time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z"); got != want {
			t.Fatalf("%d is written %s, want %s", ms, got, want)
		}
	}
}

func TestFunctionsOfNullAndOfNumbers(t *testing.T) {
	expect(t, map[string]string{
		`isnull(nothing)`: `true`, `isnull(empty)`: `false`, `same(null, nothing)`: `true`, `same(i, null)`: `false`, `same(raw12, 12)`: `true`,
		`nullif(i, 7)`: `null`, `nullif(i, null)`: `7`, `greatest(null, j, i)`: `7`, `least(t, u)`: `"Abc"`, `least(null)`: `null`, `least(t, i)`: `!no order`,
		`greatest(decimal(1, 2), 2)`: `2.00`, `null`: `null`,
		`index_of(row(1, 7, 7), i)`: `1`, `index_of(row(row(null)), row(nothing))`: `0`, `index_of(row(1), 2)`: `-1`, `index_of(row(1), null)`: `null`,
		`timestamp(-1, "ms") < timestamp(i, "s")`: `true`, `timestamp(7000, "ms") > timestamp(i, "s")`: `false`, `timestamp(nothing) < timestamp(i, "s")`: `null`,
		`sign(g)`: `-1`, `sign(zero)`: `0`, `sqrt(2)`: `1.4142135623730951`, `sqrt(j)`: `!negative`, `round_even(f)`: `2`,
	})
}

func TestWithSQLNullsAComparisonWithNullIsNull(t *testing.T) {
	scope := Scope{Record: true, Field: func(path []string) (Binding, string) { return Binding{Slot: len(path[0]) - 1, Type: Any}, "" }}
	for src, want := range map[string]string{
		`nn == nn`: `null`, `i != nn`: `null`, `i == 1`: `true`, `nn > 0`: `null`, `lower(nn)`: `null`, `hour(timestamp(nn))`: `null`,
		`nn in [1]`: `null`, `i in [nn, 1]`: `true`, `i not in [2, nn]`: `null`, `i in [2]`: `false`, `nn in [1, 2, 3, 4, 5, 6, 7, 8, 9]`: `null`,
		`i == null`: `isnull(x) or !isnull(x)`,
	} {
		k := Checker{SQLNulls: true}
		parsed, _ := k.Parse(src, "where")
		var got string
		if prog, problems := k.Check(parsed, Use{Scope: scope, Want: Any, NullFails: true}); problems != nil {
			got = problems[0].Expected
		} else if v, err := prog.Eval([]crdt.Value{crdt.Int(1), crdt.Null()}); err != nil {
			got = fmt.Sprint(err)
		} else {
			got = string(v.AppendJSON(nil))
		}
		if got != want {
			t.Errorf("%s gives %s, want %s", src, got, want)
		}
	}
}

func BenchmarkFunctions(b *testing.B) {
	for _, src := range []string{`split(t, "b", 1)`, `like(t, "%b_")`, `t matches "^A.*c$"`, `timestamp(i, "s")`, `hour(timestamp(i, "s"), "Europe/Zurich")`} {
		prog, fields, _ := compile(src)
		rec := record(fields)
		b.Run(src, func(b *testing.B) {
			for b.Loop() {
				if _, err := prog.Eval(rec); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestALongListGivesTheSamePositionsEachTimeItIsSearched(t *testing.T) {
	for _, first := range []int64{0, 1} {
		var items []crdt.Value
		for i := range int64(2 * longList) {
			items = append(items, crdt.Int(first+i/2))
		}
		list := crdt.ListOf(items...)
		for x := range int64(longList) {
			if got, _ := fnIndexOf(list, crdt.Float(float64(x)), crdt.Null()); got.Int() != max(2*(x-first), -1) {
				t.Fatalf("%d is at %d in the pairs from %d on", x, got.Int(), first)
			}
		}
	}
}

func TestATimeIsFormattedWhateverCameBeforeIt(t *testing.T) {
	for _, layout := range []string{"15:04:05", "05.000", "05,9"} {
		p, _, err := compile(`format_time(timestamp(i, "ms"), "` + layout + `")`)
		if err != nil {
			t.Fatal(err)
		}
		for _, ms := range []int64{0, 999, 1000, 1, -1, -1000, -1001} {
			if got, _ := p.Eval([]crdt.Value{crdt.Int(ms)}); got.Text() != time.UnixMilli(ms).UTC().Format(layout) {
				t.Errorf("%d as %s is %s", ms, layout, got.Text())
			}
		}
	}
}

func TestAnOffsetThatAPatternNamesIsApplied(t *testing.T) {
	expect(t, map[string]string{
		`read_instant("08/Jan/2027:13:17:10 +0130", "dd/MMM/yyyy:HH:mm:ss Z")`: `"2027-01-08T11:47:10.000Z"`,
		`read_instant("2027-01-08T23:00-05:00", "yyyy-MM-dd'T'HH:mmXXX")`:      `"2027-01-09T04:00:00.000Z"`,
	})
}

func TestEachEvaluatesOneExpressionForEveryItem(t *testing.T) {
	expect(t, map[string]string{
		`to_json(each(row(1, null, i), "item + 1"))`: `"[2,null,8]"`, `size(each(row("1", "x"), "int(item)"))`: `!fails for an item`,
		`each(row(1), "i")`: `?only item`, `each(row(row(1)), "each(item, 'item')")`: `?within each`, `each(row(1), t)`: `?written out`,
		`size(each(steps(1, 10000, 1), "repeat('x', 1000000 + item)"))`: `!too long`,
	})
}
