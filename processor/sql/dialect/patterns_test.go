package dialect_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/flink"
)

var patternsInFlink = flag.Bool("patterns.flink", false, "run the random patterns in a real Flink, and keep its rows in testdata/patterns")

// patternEvents returns the records of three keys, some of them out of order. Each key ends with one that satisfies no condition, since
// Flink never decides an attempt that is open and has no WITHIN.
func patternEvents() string {
	rng := rand.New(rand.NewPCG(1, 1))
	var lines []string
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for id := range 93 {
		key, v := rng.IntN(3), fmt.Sprint(rng.IntN(10))
		if id >= 90 {
			key, v = id-90, "null"
		}
		at = at.Add(time.Duration(1+rng.IntN(2)) * time.Second)
		lines = append(lines, fmt.Sprintf(`{"k":%d,"id":%d,"v":%s,"ts":%q}`, key, id, v, at.Format(time.DateTime)))
		if other := id - rng.IntN(min(id+1, 9)); rng.IntN(5) == 0 {
			lines[id], lines[other] = lines[other], lines[id]
		}
	}
	return strings.Join(lines, "\n")
}

// anyPattern returns a MATCH_RECOGNIZE, which Flink mostly accepts. Its measure x tells which rows each variable has.
func anyPattern(rng *rand.Rand) string {
	pick := func(of ...string) string { return of[rng.IntN(len(of))] }
	names := strings.Split("ABCD"[:2+rng.IntN(3)], "")
	last := names[len(names)-1]
	var terms, conditions []string
	measure := "CAST(FIRST(id) AS STRING)"
	for _, name := range names {
		quantifier := pick("", "", "+", "*", "?", "{2}", "{2,}", "{1,3}", "+?", "*?", "{1,3}?")
		if name == last {
			quantifier = pick("", "", "", "{2}", "+?")
		}
		terms = append(terms, name+quantifier)
		condition := pick("@.v < 5", "@.v >= 3", "@.v < 8", "MOD(@.v, 2) = 0", "@.v >= 0", "@.v >= COALESCE(LAST(@.v, 1), 0)",
			"@.v >= 0 AND SUM(@.v) < 14", "@.v >= 0 AND COALESCE(FIRST(A.v), 0) + @.v < 12", "v >= 2 AND COUNT(*) < 6")
		conditions = append(conditions, name+" AS "+strings.ReplaceAll(condition, "@", name))
		measure += fmt.Sprintf(" || '%s' || CAST(COUNT(%[1]s.id) AS STRING)", name)
	}
	measure += fmt.Sprintf(" || '/' || CAST(AVG(%s.v) AS STRING)", last)
	skip := pick("", "AFTER MATCH SKIP PAST LAST ROW", "AFTER MATCH SKIP PAST LAST ROW", "AFTER MATCH SKIP TO NEXT ROW")
	if terms[0] != "A*" && terms[0] != "A?" && terms[0] != "A*?" && rng.IntN(3) == 0 { // or Flink may fail to skip
		skip = "AFTER MATCH SKIP TO " + pick("FIRST ", "LAST ") + last
	}
	return fmt.Sprintf("PARTITION BY k ORDER BY ts MEASURES %s AS x %s PATTERN (%s) %s DEFINE %s", measure, skip, strings.Join(terms, " "),
		pick("", "WITHIN INTERVAL '10' SECOND", "WITHIN INTERVAL '25' SECOND"), strings.Join(conditions, ", "))
}

// testdata/patterns has a line for each seed, with what Flink 2.2.1 gave.
func TestRandomPatternsGiveTheMatchesThatFlinkGives(t *testing.T) {
	const seeds, file = 37, "testdata/patterns"
	events := patternEvents()
	table := func(seed int) string {
		return fmt.Sprintf("CREATE TABLE t%d (k INT, id INT, v INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR) WITH ('format' = 'json', ", seed)
	}
	query := func(seed int) string {
		return fmt.Sprintf("SELECT x FROM t%d MATCH_RECOGNIZE (%s)", seed, anyPattern(rand.New(rand.NewPCG(uint64(seed), 2))))
	}
	short := strings.NewReplacer("(x=", "", ")", "", "\n", " ")
	if *patternsInFlink {
		ask := flink.Serve(t)
		var lines strings.Builder
		for seed := range seeds {
			rows := short.Replace(rowsInFlink(t, ask, flink.Request{Before: table(seed), Query: query(seed), Run: true}, events))
			t.Log(rows)
			lines.WriteString(rows + "\n")
		}
		if err := os.WriteFile(file, []byte(lines.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(string(recorded), "\n")
	for seed := range long.Rounds(seeds) {
		rows, leftOut := runOn(t, events, table(seed)+"'connector' = 'kafka', 'topic' = 't');"+query(seed))
		got, wanted := short.Replace(rows)+leftOut, want[seed]
		if seed == 20 || seed == 23 { // Flink's choice among matches of the same rows depends on the order of a heap
			got, wanted = withLengths(got), withLengths(wanted)
		}
		if got != wanted && !strings.Contains(wanted, "MalformedPatternException") {
			t.Errorf("seed %d, %s\n got %s\nwant %s", seed, query(seed), got, wanted)
		}
	}
}

// withLengths replaces the counts of each match's variables by as many dots.
func withLengths(matches string) string {
	return regexp.MustCompile(`[A-D]\d+`).ReplaceAllStringFunc(matches, func(count string) string {
		n, _ := strconv.Atoi(count[1:])
		return strings.Repeat(".", n)
	})
}
