package valkey

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/jepsen/valkey"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// secret returns the name of a new secret.
func secret(t testing.TB, text string) string {
	name := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return "file:" + name
}

func openerOf(t testing.TB, url string) *Opener {
	return New(sinks.Targets{"cache": {"url": secret(t, url)}})
}

// specOf returns the spec of a job with the key k and the value n. more has its window and what else it needs, and fields those of its sink.
func specOf(t testing.TB, more, fields string) emit.Spec {
	t.Helper()
	j, err := job.LoadJob("test.yaml", fmt.Appendf(nil,
		"{name: p, sources: [{topic: events, format: json, time: ts, key: [k], aggregates: {n: count()}}], %s, emit: {sinks: [{valkey: {target: cache, %s}}]}}", more, fields))
	must(t, err)
	return emit.Spec{Deployment: "test", Region: "a", Stage: j.Last(), Generation: crdt.GenerationID{15: 7}, Epoch: 1<<16 | 1, Sinks: j.Emit.Sinks}
}

const minutes = "window: {tumbling: 1m}"

// row returns a version whose value is its revision.
func row(window int, k string, revision uint64) rows.Row {
	return emittest.Typed(window, revision, crdt.Text(k), crdt.Int(int64(revision)))
}

func retraction(window int, k string, revision uint64) rows.Row {
	r := row(window, k, revision)
	r.Hidden = true
	return r
}

// revisions returns what readers see, as NAME=REVISION.
func revisions(t testing.TB, s *valkey.Server) string {
	var list []string
	for name, text := range s.Rows(t, "p:*") {
		var r struct{ Revision uint64 }
		must(t, json.Unmarshal([]byte(text), &r))
		list = append(list, fmt.Sprint(strings.Replace(name, "2024-01-01T23:", "", 1), "=", r.Revision))
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

func want(t testing.TB, s *valkey.Server, rows string) {
	t.Helper()
	if got := revisions(t, s); got != rows {
		t.Errorf("readers see %q, want %q", got, rows)
	}
}

// pageRights returns the rules for a user that the manual gives.
func pageRights(t testing.TB, prefix string) []string {
	page, err := os.ReadFile("../../../docs/guides/valkey.md")
	must(t, err)
	_, rest, found := strings.Cut(string(page), "ACL SETUSER watershed on >PASSWORD ")
	if !found {
		t.Fatal("the page has no ACL")
	}
	rules, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(strings.ReplaceAll(rules, "PREFIX", prefix))
}

// limitedURL returns the URL of a user who has only those rights.
func limitedURL(t testing.TB, s *valkey.Server, prefix string) string {
	s.Do(t, append([]string{"ACL", "SETUSER", "watershed", "on", ">hush"}, pageRights(t, prefix)...)...)
	return "redis://watershed:hush@" + s.Addr()
}

func TestValkeyKeepsTheSinkContract(t *testing.T) {
	s := valkey.Serve(t)
	url := limitedURL(t, s, "contract")
	emittest.Run(t, "valkey", emittest.Sink{Shared: true, Current: true, Ranks: true, New: func(t *testing.T) emittest.Target {
		s.Do(t, "FLUSHALL")
		return emittest.Target{Sink: "{valkey: {target: cache, keep: windows}}",
			Opener: func() emit.Opener { return openerOf(t, url) },
			Read: func() (rows []emittest.Row) {
				for _, text := range s.Rows(t, "contract:*") {
					var r struct{ Epoch uint64 }
					must(t, json.Unmarshal([]byte(text), &r))
					rows = append(rows, emittest.FromJSON(t, []byte(text), r.Epoch))
				}
				return rows
			},
			Backup: func() func() {
				head := s.Do(t, "EVAL", "return redis.call('KEYS', ARGV[1])[1]", "0", headKeys+"*")
				s.Do(t, "COPY", head, "backup")
				return func() { s.Do(t, "RENAME", "backup", head) }
			},
			Misshape: func() { s.Do(t, "CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru") },
		}
	}})
}

// Rows come, change and are retracted in any order of windows, and some come again with a lower rank.
func TestAKeyHoldsItsNewestWindowThatStands(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	for more, retracts := range map[string]bool{minutes: false, minutes + ", having: n > 1": true} {
		s.Do(t, "FLUSHALL")
		spec, random := specOf(t, more, "keep: latest"), rand.New(rand.NewPCG(1, 2))
		stands, revision := map[string]map[int]uint64{"x": {}, "y": {}, "z": {}}, uint64(1)
		for range 60 {
			var batch []rows.Row
			for range 4 {
				k, window := string("xyz"[random.IntN(3)]), random.IntN(6)
				switch revision++; {
				case retracts && random.IntN(2) == 0:
					delete(stands[k], window)
					batch = append(batch, retraction(window, k, revision))
				default:
					stands[k][window] = revision
					batch = append(batch, row(window, k, revision), row(window, k, revision-1), retraction(window, k, revision-1))
				}
			}
			must(t, emittest.Send(t, opener, spec, "1", batch...))
			var list []string
			for _, k := range []string{"x", "y", "z"} {
				if len(stands[k]) > 0 {
					list = append(list, fmt.Sprint("p:", k, "=", stands[k][slices.Max(slices.Collect(maps.Keys(stands[k])))]))
				}
			}
			if want(t, s, strings.Join(list, " ")); t.Failed() {
				t.Fatalf("with %s, after %+v", more, batch)
			}
		}
	}
}

func TestOnlySoManyEarlierWindowsAreKept(t *testing.T) {
	s := valkey.Serve(t)
	var rows []rows.Row
	for window := range 3 * keptWindows {
		rows = append(rows, row(window, "x", uint64(window+1)))
	}
	must(t, emittest.Send(t, openerOf(t, s.URL()), specOf(t, minutes+", having: n > 1", ""), "1", rows...))
	want(t, s, fmt.Sprint("p:x=", 3*keptWindows))
	if got := len(s.Rows(t, earlierKeys+"*")); got != keptWindows {
		t.Errorf("%d windows are kept, want %d", got, keptWindows)
	}
}

// After a takeover the sender does not know which bounds were sent.
func TestASessionReplacesThoseThatItOverlaps(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	session := func(from, to int, r rows.Row) rows.Row {
		r.Start, r.End = row(from, "", 0).Start, row(to, "", 0).Start
		return r
	}
	for keep, wanted := range map[string][]string{
		"windows": {"p:x:51:00Z=1 p:x:53:00Z=1 p:x:55:00Z=1 p:x:57:00Z=1", "p:x:51:00Z=1 p:x:55:00Z=3 p:x:57:00Z=1", "p:x:51:00Z=1 p:x:55:00Z=3", "p:x:51:00Z=1"},
		"latest":  {"p:x=1", "p:x=1", "p:x=3", "p:x=1"},
	} {
		s.Do(t, "FLUSHALL")
		for i, batch := range [][]rows.Row{
			{session(0, 1, row(0, "x", 1)), session(2, 3, row(0, "x", 1)), session(4, 5, row(0, "x", 1)), session(6, 7, row(0, "x", 1))},
			{session(1, 5, row(0, "x", 3))},
			{session(4, 8, retraction(0, "x", 4))},
			{session(1, 5, retraction(0, "x", 3))},
		} {
			must(t, emittest.Send(t, opener, specOf(t, "window: {session: 1m}", "keep: "+keep), "1", batch...))
			want(t, s, wanted[i])
		}
	}
}

func TestASweepReachesLatestRowsAndGlobalOnesInSeveralCalls(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	for _, global := range []bool{false, true} {
		s.Do(t, "FLUSHALL")
		more, after, upTo := "", row(0, "", 0).End, row(1, "", 0).End
		if global {
			more, after, upTo = "window: {global: true, every: 1s}", crdt.MinTime, crdt.MaxTime
		}
		spec := emittest.Staged(t, more, "sinks: [{valkey: {target: cache, prefix: p}}]")
		var rows []rows.Row
		wanted := map[string]uint64{}
		for i := range 1800 {
			k, revision := strconv.Itoa(i), uint64(5+2*(i%2))
			r := emittest.Typed(1, revision, crdt.Text(k), crdt.Int(1), crdt.Null())
			if global {
				r.Start, r.End = crdt.MinTime, crdt.MaxTime
			} else {
				rows, wanted[k] = append(rows, emittest.Typed(0, 1, crdt.Text(k), crdt.Int(1), crdt.Null())), 1
			}
			if rows = append(rows, r); revision == 7 {
				wanted[k] = 7
			}
		}
		must(t, emittest.Send(t, opener, spec, "1", rows...))
		must(t, emittest.Send(t, opener, spec, "2", emit.NewSweep(spec.Stage, after, upTo, 7)))
		got := map[string]uint64{}
		for _, text := range s.Rows(t, "p:*") {
			r := emittest.FromJSON(t, []byte(text), 0)
			got[r.K] = r.Revision
		}
		if !maps.Equal(got, wanted) {
			t.Errorf("global: %t: %d keys are left, and they are not the %d that should be", global, len(got), len(wanted))
		}
	}
}

func TestRowsExpireAfterTheirWindowsEnd(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	fresh := row(0, "fresh", 1)
	fresh.End = time.Now().Truncate(time.Minute).UnixMilli()
	fresh.Start = fresh.End - 60_000
	const more = minutes + ", having: n > 1"
	must(t, emittest.Send(t, opener, specOf(t, more, "ttl: 24h"), "1", row(0, "old", 1), fresh))
	want(t, s, "p:fresh=1")
	own := strings.Fields(strings.Trim(s.Do(t, "KEYS", "*@[el]*"), "[]"))
	for _, name := range append(own, "p:fresh") {
		if got, at := s.Do(t, "PEXPIRETIME", name), fmt.Sprint(fresh.End+24*3600_000); got != at || len(own) != 2 {
			t.Errorf("%s, beside %q, expires at %s, want %s", name, own, got, at)
		}
	}
	must(t, emittest.Send(t, opener, specOf(t, more, ""), "2", fresh))
	if got := s.Do(t, "TTL", "p:fresh"); got != "-1" {
		t.Errorf("without a ttl the row expires in %s s", got)
	}
	fresh.Start, fresh.End = crdt.MinTime, crdt.MaxTime
	must(t, emittest.Send(t, opener, specOf(t, "window: {global: true, every: 1s}", "prefix: 'p:all', ttl: 24h"), "1", fresh))
	if left, _ := strconv.Atoi(s.Do(t, "TTL", "p:all:fresh")); left <= 0 || left > 24*3600 {
		t.Errorf("the row of a global window expires in %d s", left)
	}
}

func TestAJobThatWasAppliedAgainReplacesItsEarlierRows(t *testing.T) {
	s := valkey.Serve(t)
	opener, spec := openerOf(t, s.URL()), specOf(t, minutes, "")
	for i, tag := range []string{"-1", "-2", "-3", "-4"} {
		spec.Tag = tag
		must(t, emittest.Send(t, opener, spec, "1", row(9-i, "x", uint64(9-i))))
		want(t, s, fmt.Sprint("p:x=", 9-i))
	}
}

func TestKeysHaveTheNamesThatThePageGives(t *testing.T) {
	spec := specOf(t, minutes, "keep: windows")
	for name, v := range map[string]crdt.Value{
		"dr5ru7": crdt.Text("dr5ru7"), "7": crdt.Int(7), `"7"`: crdt.Text("7"), "007": crdt.Text("007"), "null": crdt.Null(), `"null"`: crdt.Text("null"),
		"true": crdt.Bool(true), `"true"`: crdt.Text("true"), `"a:b"`: crdt.Text("a:b"), `"\"a\""`: crdt.Text(`"a"`), "": crdt.Text(""), "é 日": crdt.Text("é 日"),
	} {
		r := emittest.Typed(0, 1, v, crdt.Int(1))
		if got := string(newLayout(spec).appendName(nil, &r)); got != "p:"+name+":2024-01-01T23:51:00Z" {
			t.Errorf("the key %s has the name %s, want %s in it", v.AppendJSON(nil), got, name)
		}
	}
	r := row(0, "7", 1)
	l := newLayout(emittest.Spec(t, "key: {k: string(k)}, aggregates: {n: count()}", "{valkey: {target: cache}}"))
	if got := string(l.appendName(nil, &r)); got != "test:7" {
		t.Errorf("a key that is always a text has the name %s", got)
	}
	if got, ranked := l.appendRow([]byte("x"), &r), l.spec.AppendRanked([]byte("x"), &r); string(got) != string(ranked) {
		t.Errorf("the row is %s, and for other sinks %s", got, ranked)
	}
}

func FuzzDifferentKeysHaveDifferentNames(f *testing.F) {
	f.Add("a:b", "c", "a", "b:c")
	f.Add(`"a`, `b"`, "a:b", "")
	f.Fuzz(func(t *testing.T, a, b, c, d string) {
		name := func(x, y string) string {
			l := layout{sink: sinks.ValkeySink{Addressed: true}}
			return string(l.appendMember(append(l.appendMember(nil, crdt.Text(x), true), ':'), crdt.Text(y), false))
		}
		if (a != c || b != d) && name(a, b) == name(c, d) {
			t.Errorf("both keys have the name %s", name(a, b))
		}
	})
}
