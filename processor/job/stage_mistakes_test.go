package job

import (
	"strings"
	"testing"
)

var stageMistakes = []mistake{
	// the chain
	{"a stage that reads itself", bestCountries, "stage: priced", "stage: totals", "12:16: the stage totals reads itself; expected a topic, or an earlier stage: priced", 0},
	{"a first stage that reads itself", twoStages, "topic: bids, format: json, time: ts", "stage: counts", "4:23: the stage counts reads itself; expected topic: the first stage reads topics", 0},
	{"a cycle", bestCountries, "stage: priced", "stage: ranked", "12:16: the stages form a cycle: totals reads ranked, which reads totals;", 0},
	{"a later stage", twoStages, "  counts:\n", "  early: {sources: [{stage: counts}], select: {}}\n  counts:\n", "3:29: the stage early reads counts, which comes later; expected counts before early", 0},
	{"an unknown stage", twoStages, "stage: counts", "stage: count", `6:19: sources[0]: unknown stage "count" (did you mean "counts"?); expected a topic, or an earlier stage: counts`, 0},
	{"a stage without stages", loneSelect, `topic: bids, format: json, time: ts, where: "price > 9"`, "stage: a", `2:19: sources[0]: unknown stage "a"; expected topic:`, 0},
	{"an unused stage", twoStages, "\nsources:", "\n  spare: {sources: [{stage: counts}], select: {}}\nsources:", "6:3: nothing reads the stage spare", 0},
	{"a topic in place of a stage", twoStages, "sources: [{stage: counts", "window: {tumbling: 1m}\nsources: [{topic: bids, format: json, time: ts", "3:3: nothing reads the stage counts", 0},
	{"a topic beside a stage", twoStages, "max(n)}}]", "max(n)}}, {topic: bids, format: json, time: ts, aggregates: {all: count()}}]", "6:56: sources[1] is a topic, and only a join can read both a topic and a stage", 0},
	{"a second stage that gives nothing", twoStages, "max(n)}}]", "max(n)}}, {stage: counts}]", `6:56: sources[1] lacks "aggregates"`, 0},
	{"no stages", loneSelect, "sources:", "stages: {}\nsources:", "2:9: stages is empty", 0},
	{"a stage that is a list", twoStages, "  counts:\n", "  first: []\n  counts:\n", "3:10: the stage first is a list", 0},
	{"the job's field in a stage", twoStages, "    window:", "    retention: 1h\n    window:", `5:5: unknown field "retention" in the stage counts`, 0},
	{"a topic's field in a later stage", twoStages, "stage: counts", "stage: counts, unique: n", `6:27: unknown field "unique" in sources[0]`, 0},
	{"stages with a fold", twoStages, "stages:", "fold: {call: a.b, version: 1, gives: {x: int}}\nstages:", `3:1: a job with a fold has no "stages"`, 1},
	// fields of a stage
	{"an unknown column", twoStages, "max(n)", "max(m)", `6:50: unknown name "m"`, 0},
	{"a column that is not shown", twoStages, "    window:", "    derive: {m: n + 1}\n    show: [m]\n    window:", `8:50: unknown name "n"`, 0},
	{"a sum of a time", twoStages, "max(n)", "sum(window_end)", "6:50: sources[0].aggregates.most is a text; expected a number", 0},
	{"a rank without explode", twoStages, "max(n)", "max($rank)", "6:50: $rank numbers the items of a list, and the source has no explode", 0},
	{"explode of no list", twoStages, "stage: counts", "stage: counts, explode: n", "6:36: sources[0].explode: n is not a list", 0},
	{"a list as a key", bestCountries, "explode: best}", "explode: best, key: [best]}", "20:48: sources[0].key: best can be a list", 0},
	{"a key that hides a bound", twoStages, "key: [auction]", "key: [window_end]", `4:59: the key is named "window_end", which is reserved for a field that the next stage receives`, 0},
	{"a mistake is not repeated in later stages", bestCountries, "c.country", "country", "9:23: country does not say which source the field belongs to: write o.FIELD or c.FIELD", 0},
	// order
	{"an order by no column", twoStages, "stages:", "keep_order: [none]\nstages:", `2:14: keep_order: unknown name "none"`, 0},
	// windows
	{"a first stage without a window", twoStages, "    window: {hopping: 10s, every: 2s}\n", "", `4:5: the stage counts lacks "window"`, 0},
	{"sessions in a later stage", twoStages, "\nsources:", "\nwindow: {session: 1m}\nsources:", "6:9: the job has sessions, which only a stage over topics can have", 0},
	{"no window after sessions", twoStages, "hopping: 10s, every: 2s", "session: 1m", `1:1: the job lacks "window": it reads sessions`, 0},
	{"windows after a global stage", bestCountries, "3)\"}}]\nsources: [{stage: ranked, explode: best}]\nselect: {rank: $rank, country: \"best[0]\", total: \"best[1]\"}\nretention: 1d",
		"3)\"}}]\n    window: {global: true}\nsources: [{stage: ranked, aggregates: {n: count()}}]\nwindow: {tumbling: 1h}", "22:1: the job has a window, but it reads a global stage", 0},
	{"count in a later stage", twoStages, "\nsources:", "\nwindow: {global: true, count: 3}\nsources:", "6:31: window.count is only for a job without stages", 0},
	{"a global window that forgets", twoStages, "\nsources:", "\nwindow: {global: true}\nretention: 1d\nsources:", "7:12: retention is 1d, but a global window over windows keeps all", 0},
	// select and unique
	{"a window with select", loneSelect, "select:", "window: {tumbling: 1m}\nselect:", "3:1: the job has a window, but select gives a row for each record", 0},
	{"having with select", loneSelect, "select:", "having: price > 1\nselect:", `3:1: a stage with select or join has no "having"`, 0},
	{"aggregates with select", loneSelect, `9"}`, `9", aggregates: {n: count()}}`, "2:69: sources[0] has aggregates, and its stage has select", 0},
	{"a union of other names", loneSelect, `9"}`, `9"}, {topic: b, format: json, time: ts, select: {x: y}}`, "2:113: sources[1] selects x; expected the names of the first source", 0},
	{"a union that lacks a select", twoStages, "aggregates: {most: max(n)}}", "select: {n: n}}, {stage: counts}", `6:44: sources[1] lacks "select"`, 0},
	{"unique by the record's timestamp", uniqueCount, "time: ts", "time: $timestamp", "2:57: sources[0].unique needs equal times in all copies", 0},
	{"unique by an element", uniqueCount, "unique: id", "explode: a, unique: a.id", "2:69: sources[0].unique: a.id belongs to an array element", 0},
	// joins
	{"a join without select", intervalJoin, `select: {user: i.user, at: "timestamp(c.ts)"}`, "", `1:1: the job lacks "select"`, 0},
	{"a join without names", intervalJoin, "as: c, ", "", `4:5: sources[1] lacks "as"`, 0},
	{"one name for both", intervalJoin, "as: c", "as: i", "4:10: sources[1].as is i, which is also the name of the first source", 0},
	{"a name without a join", loneSelect, "{topic", "{as: a, topic", `2:12: a source outside a join has no "as"`, 0},
	{"a join of three", intervalJoin, "join:", "  - {as: d, topic: d, format: json, time: ts, key: [ad]}\njoin:", "6:1: join has 3 sources", 0},
	{"a join of other keys", intervalJoin, "clicked, format: json, time: ts, key: [ad]", "clicked, format: json, time: ts, key: [id]", "4:58: sources[1].key has the members id", 0},
	{"a join of one stage", twoStages, "aggregates: {most: max(n)}}]", "as: a}]\njoin: {}\nselect: {m: n}", "7:1: join has 1 sources; expected two sources; for a third, an entry of stages", 0},
	{"a lookup in a stage", twoStages, "aggregates: {most: max(n)}}]", "as: a}, {as: b, stage: counts}]\njoin: {lookup: b}\nselect: {}", "7:16: join.lookup is b, which is a stage", 0},
	{"a join of seconds", joinOfStages, "{between: [0s, 1s]}", "{}", `1:1: the job lacks "window": a join needs one, or between, or lookup, unless`, 0},
	{"an interval of a global stage", joinOfStages, "time: ts", "table: true, envelope: upsert, key: [id]", "4:8: join.between needs two event streams, but a source is a global stage", 0},
	{"a join without a window", intervalJoin, "between: [-5s, 1h], ", "", `1:1: the job lacks "window": a join needs one, or between, or lookup`, 0},
	{"a hopping join", intervalJoin, "join: {between: [-5s, 1h], ", "window: {hopping: 2m, every: 1m}\njoin: {", "5:9: the window of a join is hopping", 0},
	{"a window and an interval", intervalJoin, "join:", "window: {tumbling: 1m}\njoin:", "5:1: the job has a window, but join.between defines", 0},
	{"an interval backwards", intervalJoin, "[-5s, 1h]", "[1h, -5s]", "5:17: join.between ends before it begins", 0},
	{"one bound", intervalJoin, "[-5s, 1h]", "[1h]", "5:17: join.between has 1 bounds", 0},
	{"too many slices", intervalJoin, "1h], ", "1h], every: 1s, ", "5:35: join.every cuts the interval into 3606 slices; expected at least 2.506s", 0},
	{"a lookup in events", intervalJoin, "between: [-5s, 1h]", "lookup: c", "5:16: join.lookup is c, which is not a table", 0},
	{"a lookup in the first source", bestCountries, "lookup: c", "lookup: o", `8:32: stages.priced.join.lookup is "o", which is not the second source; expected lookup: c`, 0},
	{"a full lookup", bestCountries, "type: left", "type: full", "8:18: stages.priced.join.type is full", 0},
	{"an interval with a table", bestCountries, "lookup: c", "between: [0s, 1s]", "8:24: stages.priced.join.between needs two event streams", 0},
	// tables
	{"aggregates of a table", loneTable, "key: [id]}]\nselect: {balance: balance}", "key: [id], aggregates: {n: count()}}]", "2:85: sources[0] is a table and has aggregates", 0},
	{"a table without select", loneTable, "select: {balance: balance}\n", "", `1:1: the job lacks "select"`, 0},
	{"a table without a key", loneTable, ", key: [id]", "", `2:11: sources[0] lacks "key"`, 0},
	{"a table without an envelope", loneTable, "envelope: upsert", "time: ts", "2:43: sources[0] is a table, but has no envelope", 0},
	{"upserts that are no table", loneTable, "table: true, ", "", "2:53: sources[0].envelope is upsert, which only a table has", 0},
	{"table: false", loneSelect, "time: ts", "time: ts, table: false", "2:56: sources[0].table is not true; expected true, or no table", 0},
	{"a table in windows", loneTable, "select:", "window: {tumbling: 1m}\nselect:", "3:1: the job has a window, but a table's rows have no windows", 0},
	{"the offsets of a copy", loneSelect, "time: ts", "time: ts, startup: latest, copy: c", `2:49: a source with a copy has no "startup"`, 0},
	{"a topic as its own copy", loneTable, "key:", "copy: accounts, key:", "2:80: sources[0].copy is the topic itself", 0},
}

func TestMistakesOfStagesJoinsAndTablesAreToldOnceWithTheirPlace(t *testing.T) {
	for _, c := range append(overMistakes, stageMistakes...) {
		if !strings.Contains(c.base, c.old) {
			t.Fatalf("%s: the file has no %q", c.name, c.old)
		}
		_, err := LoadJob("job.yaml", []byte(strings.Replace(c.base, c.old, c.new, 1)))
		if err == nil || !strings.HasPrefix(err.Error(), "job.yaml:"+c.want) || strings.Count(err.Error(), "\n") != c.more {
			t.Errorf("%s:\n%v\nwant %s, and %d more", c.name, err, c.want, c.more)
		}
	}
}
