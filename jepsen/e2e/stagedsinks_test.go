package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// topJob gives the best merchants of each minute. The verb stands for how many.
const topJob = `name: top
stages:
  totals:
    sources: [{topic: sales, format: json, time: {field: ts, unit: s}, idle_after: 1h, key: {m: string(m)}, aggregates: {total: sum(int(cents))}}]
    window: {tumbling: 1m}
  ranked:
    sources: [{stage: totals, key: [], aggregates: {best: "topn(row(m, total), total, %d)"}}]
sources: [{stage: ranked, explode: best, where: "best[1] > 0"}]
select: {rank: $rank, m: "best[0]", total: "best[1]"}
allowed_lateness: 10m
retention: 10m
emit: {from: owner, sinks: [{kafka: {topic: best}}, {postgres: {target: db, table: best}}]}
`

// largeJob is a select without stages, whose rows come once.
const largeJob = `{name: large, sources: [{topic: sales, format: json, time: {field: ts, unit: s}, idle_after: 1h, where: "cents >= 70 and cents <= 100"}],
  select: {m: string(m), cents: int(cents)}, emit: {sinks: [{postgres: {target: db, table: large, mode: append}}]}}`

// topDeployment runs topJob in two regions.
type topDeployment struct{ salesDeployment }

func (s *topDeployment) sell(region string, second int, m string, cents int) {
	s.t.Helper()
	sale := &kgo.Record{Topic: "sales", Value: fmt.Appendf(nil, `{"ts":%d,"m":%q,"cents":%d}`, 1_767_225_600+second, m, cents)}
	if err := s.tr.clients[region].ProduceSync(s.t.Context(), sale).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}

// awaitBest waits until the table has some rows, and so has a consumer of the topics of some regions. The last region is the owner.
func (s *topDeployment) awaitBest(want string, regions ...string) (read []versions.Version) {
	s.t.Helper()
	s.awaitSQL("SELECT rank, m, total FROM best", want)
	var got string
	for i, region := range regions {
		s.tr.consume(region, settleWithin, "the topics to have\n"+want, func(r *kgo.Record) (bool, string) {
			epoch, _ := strconv.ParseUint(header(r, "epoch"), 10, 64)
			v, err := versions.Parse(r.Value, header(r, "generation"), epoch)
			if err != nil {
				s.t.Fatal(err)
			}
			read = append(read, v)
			got = ranks(s.t, versions.Current(read, false))
			if i < len(regions)-1 {
				return got == beforeTheFlip, got
			}
			return got == want, got
		}, "best")
	}
	return read
}

func ranks(t *testing.T, current []versions.Version) string {
	var lines []string
	for _, v := range current {
		var row struct {
			Rank, Total int
			M           string
		}
		if err := json.Unmarshal([]byte(v.Text), &row); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("%d|%s|%d", row.Rank, row.M, row.Total))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

const beforeTheFlip = "1|c|505\n2|a|100"

func TestATopListReachesItsSinksThroughCorrectionsAFlipAndASwitch(t *testing.T) {
	t.Parallel()
	binary(t)
	s := &topDeployment{salesDeployment{t: t, db: postgres.Serve(t)}}
	s.deployment = devIn(t, t.TempDir(), "export DSN='"+s.db.DSN()+"'", "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "1",
		"--job", writeJob(t, fmt.Sprintf(topJob, 3)), "--job", writeJob(t, largeJob), "--target", "postgres:db=env:DSN")
	s.tr = newTraffic(t, s.deployment, nil)
	s.until(east, "owner", "flip", "--to", east, "--all")
	s.sell(east, 0, "a", 100)
	s.sell(west, 1, "b", 70)
	s.sell(west, 2, "c", 5)
	s.sell(east, 90, "open", 0)
	s.sell(west, 90, "open", 0)
	s.awaitBest("1|a|100\n2|b|70\n3|c|5", east)

	s.sell(west, 3, "c", 500)
	s.sell(east, 4, "b", -70)
	s.awaitBest(beforeTheFlip, east)

	// Only a repair can take this row away: the new owner has never had it.
	s.db.Query(t, `INSERT INTO best SELECT (jsonb_populate_record(b, jsonb_build_object('row', "row" || '9', 'rank', 9))).* FROM best b WHERE rank = 1`)
	s.until(west, "owner", "flip", "--to", west, "--all")
	s.sell(east, 5, "d", 7)
	const afterTheFlip = beforeTheFlip + "\n3|d|7"
	s.awaitBest(afterTheFlip, east, west)
	s.awaitSQL("SELECT m, cents FROM large", "a|100\nb|70")

	next := writeJob(t, fmt.Sprintf(topJob, 1))
	said := must(t, slices.Concat([]string{"job", "apply", next, "--replace", "--at", "earliest"}, s.endpoint(west))...)
	if !bytes.Contains(said, []byte(`"equal":1,"changed":0,"missing":2,"new":0`)) {
		t.Errorf("the diff should miss two of three rows: %s", said)
	}
	if read := s.awaitBest("1|c|505", east, west); slices.ContainsFunc(read, func(v versions.Version) bool { return v.Sweep }) {
		t.Errorf("the topics have a sweep, although they can be read: %v", read)
	}
	s.until(west, "job", "switch", "top", "--undo")
	s.awaitSQL("SELECT rank, m, total FROM best", afterTheFlip)

	repair := slices.Concat([]string{"job", "repair", "top", "--output", "table"}, s.endpoint(east))
	dryRun := append(slices.Clone(repair), "--dry-run")
	s.until(east, "job", "repair", "top")
	s.db.Query(t, `UPDATE best SET total = 1 WHERE rank = 1; DELETE FROM best WHERE rank = 2`)
	s.db.Query(t, `INSERT INTO best SELECT (jsonb_populate_record(b, '{"row": "x", "rank": 9, "generation": "theirs"}')).* FROM best b WHERE rank = 3`)
	if r := watershed(t, nil, dryRun...); r.status != 1 || !bytes.Contains(r.stdout, []byte("1 rows equal, 1 missing, 1 different, 0 extra; 0 written")) {
		t.Errorf("a dry run after changes by hand ends with %d:\n%s%s", r.status, r.stdout, r.stderr)
	}
	if said := must(t, repair...); !bytes.Contains(said, []byte("; 2 written")) {
		t.Errorf("the repair should write two rows:\n%s", said)
	}
	s.awaitSQL("SELECT rank, m, total FROM best", afterTheFlip+"\n9|d|7")
	must(t, dryRun...)

	// The region that does not send must allow the first window to expire.
	s.sell(east, 3600, "open", 0)
	s.sell(west, 3600, "open", 0)
	await(t, settleWithin, "the first window to expire", func() (bool, string) {
		r := watershed(t, nil, slices.Concat([]string{"query", "top", "--output", "jsonl"}, s.endpoint(east))...)
		return r.status == 0 && len(r.stdout) == 0, string(r.stdout) + string(r.stderr)
	})
}
