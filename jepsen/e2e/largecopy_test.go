package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/proto/client"
)

var (
	copyKeys   = flag.Int("copy.keys", 20_000, "how many keys a changed job copies")
	copyShards = flag.Int("copy.shards", 4, "of its region")
	copyMemory = flag.Int("copy.memory", 512, "its node's memory in MiB")
)

const accountTotals = `
CREATE SOURCE usage (account BIGINT, units BIGINT, credits BIGINT) WITH (format = 'json');
CREATE MATERIALIZED VIEW totals AS SELECT account, sum(units) AS units %s FROM usage GROUP BY account;`

// Only a run with -copy.keys 1000000 checks that the job serves new records while the copy shows its progress. A small copy ends too soon.
func TestALargeCopyStaysWithinMemoryWhileTheJobServes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	live := startDev(t, filepath.Join(dir, "data"), "--regions", east, "--nodes", "1", "--shards", fmt.Sprint(*copyShards), "--memory", fmt.Sprint(*copyMemory, "MiB"))
	broker, err := kgo.NewClient(kgo.SeedBrokers(live.Regions[east].Kafka...))
	noError(t, err)
	defer broker.Close()
	createTopic(t, broker, "usage", 1)
	file := func(added string) string {
		name := filepath.Join(dir, "totals.sql")
		noError(t, os.WriteFile(name, fmt.Appendf(nil, accountTotals, added), 0o600))
		return name
	}
	says := func(text string, args ...string) (output []byte) {
		t.Helper()
		await(t, 5*time.Minute, fmt.Sprint(args, " to say ", text), func() (bool, string) {
			r := watershed(t, nil, slices.Concat(args, live.endpoint(east))...)
			output = r.stdout
			return r.status == 0 && strings.Contains(string(output), text), string(output) + string(r.stderr)
		})
		return output
	}
	written := 0
	write := func(accounts int) {
		for account := range accounts {
			broker.Produce(t.Context(), &kgo.Record{Topic: "usage", Value: fmt.Appendf(nil, `{"account":%d,"units":1,"credits":1}`, account)}, nil)
		}
		noError(t, broker.Flush(t.Context()))
		written += accounts
	}

	live.apply(east, file(""))
	write(*copyKeys)
	says(fmt.Sprintf(`"n":%d}`, written), "sql", "SELECT count(*) AS n FROM totals")
	trimmed := kadm.Offsets{}
	trimmed.AddOffset("usage", 0, int64(written), -1)
	_, err = kadm.NewClient(broker).DeleteRecords(t.Context(), trimmed)
	noError(t, err)
	_, before := residentMiB(t, live.Regions[east].PIDs[0])

	node, err := client.New(live.Regions[east].GRPC)
	noError(t, err)
	defer node.Close()
	began := time.Now()
	says(`"continue"`, "job", "replay", "totals", "--job", file(", sum(credits) AS credits"), "--keep-state")
	servedMeanwhile := false
	for round, caughtUp := 2, false; !caughtUp; round++ {
		write(100)
		asked := time.Now()
		says(fmt.Sprintf(`"units":%d}`, round), "sql", "SELECT units FROM totals WHERE account = 99")
		served := time.Since(asked)
		shown, err := node.ShowJobBriefly(t.Context(), "totals-v2")
		noError(t, err)
		t.Logf("after %v: served in %v; %s", time.Since(began), served, jobview.Describe(shown.GetJob().GetProgress()))
		caughtUp = shown.GetJob().GetProgress().GetCaughtUp()
		servedMeanwhile = servedMeanwhile || (round > 2 && shown.GetJob().GetProgress().GetCopy() != nil) // the first round may precede the copy
	}
	if *copyKeys >= 1_000_000 && !servedMeanwhile {
		t.Error("the job has served no new record while the copy showed its progress")
	}
	says("totals-v2", "job", "switch", "totals", "--to", "totals-v2")
	write(100)

	var shown jobview.Job
	noError(t, json.Unmarshal(says("additions", "job", "show", "totals"), &shown))
	credits := int64(written) - shown.Additions[0].Cutover[east+"/usage/0"]
	says(fmt.Sprintf(`"n":%d,"units":%d,"credits":%d}`, *copyKeys, written, credits),
		"sql", "SELECT count(*) AS n, sum(units)::bigint AS units, sum(credits)::bigint AS credits FROM totals")
	_, most := residentMiB(t, live.Regions[east].PIDs[0])
	t.Logf("the node had at most %d MiB resident before the change, and %d in all", before, most)
	if most > *copyMemory {
		t.Errorf("that is more than its memory of %d MiB", *copyMemory)
	}
}
