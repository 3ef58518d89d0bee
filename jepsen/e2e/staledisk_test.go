package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A region is started from a copy of its disks that was made when it owned a table. Both regions read what was written
// since, whoever owns the table.
func TestAnOwnerStartedFromOldDisksLosesNoLaterWrite(t *testing.T) {
	t.Parallel()
	for name, since := range map[string]func(d *liveCluster){
		// Its epoch still stands. What the other region holds of it tells that it has forgotten something, and that one takes over.
		"it owned the table until then": func(d *liveCluster) {
			d.restartAll(east)
			d.mustTable(east, "put", "drivers", "7", "free", "--timeout", settleWithin.String())
		},
		"another one has owned it since": func(d *liveCluster) {
			d.mustTable(west, "put", "drivers", "7", "free", "--timeout", settleWithin.String())
			d.restartAll(east)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startCluster(t, layout{regions: []string{east, west}, witness: "tie", nodes: 1, shards: 1})
			d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
			d.mustTable(east, "put", "drivers", "7", "old")
			goBack := d.copyDisks(east)
			since(d)
			d.mustTable(east, "put", "drivers", "7", "busy", "--timeout", settleWithin.String())
			goBack()
			for _, region := range []string{east, west} {
				if got := d.mustTable(region, "get", "drivers", "7", "--timeout", settleWithin.String()); got != "busy\n" {
					t.Errorf("%s reads %q", region, got)
				}
			}
		})
	}
}

// The owner waits for a member that the other region no longer knows it was.
func TestARegionWhoseDisksAreOlderThanItsMembershipAsksForAForce(t *testing.T) {
	t.Parallel()
	d := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 1})
	d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))
	d.mustTable(east, "put", "drivers", "7", "old")
	goBack := d.copyDisks(east)
	force := []string{"owner", "force", "--to", west, "--all", "--yes"}
	d.until(west, force...)
	d.restartAll(east)
	d.until(west, "owner", "flip", "--to", east, "--all") // it is a member again
	d.until(east, "owner", "flip", "--to", west, "--all")
	d.mustTable(west, "put", "drivers", "7", "busy")
	goBack()
	await(t, settleWithin, "the warning", func() (bool, string) {
		said := d.node(east, 0).Output()
		return strings.Contains(said, "the region is not taken in again"), said
	})
	d.until(west, force...)
	d.until(west, "owner", "flip", "--to", east, "--all")
	d.awaitValue(east, "drivers", "7", "busy")
}

const narrowCount = `CREATE SOURCE ticks (k BIGINT) WITH (format = 'json', idle_after = '1s');
CREATE MATERIALIZED VIEW counts WITH (parallelism = 1) AS SELECT k, count(*) AS n FROM ticks GROUP BY k;
CREATE SINK FROM counts WITH (kafka.topic = 'counts');`

// Without a witness, an owner may change the catalog during a cut. Its change of a job yields to the rescale that it has forgotten.
func TestAnOwnerOnOldDisksDoesNotUndoARescale(t *testing.T) {
	t.Parallel()
	d := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 2, cuts: true})
	brokers := map[string]*kgo.Client{}
	for _, region := range []string{east, west} {
		broker, err := kgo.NewClient(kgo.SeedBrokers(d.Regions[region].Kafka...), kgo.ConsumeTopics("counts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		noError(t, err)
		t.Cleanup(broker.Close)
		createTopic(t, broker, "ticks", 1)
		createTopic(t, broker, "counts", 1)
		brokers[region] = broker
	}
	file := filepath.Join(t.TempDir(), "counts.sql")
	noError(t, os.WriteFile(file, []byte(narrowCount), 0o600))
	d.until(east, "job", "apply", file)
	goBack := d.copyDisks(east)
	d.restartAll(east)
	rescaleTo(t, d.endpoint(east), "counts", 2)
	ctx, cancel := context.WithTimeout(t.Context(), settleWithin)
	defer cancel()
	noError(t, brokers[east].ProduceSync(ctx, &kgo.Record{Topic: "ticks", Value: []byte(`{"k":1}`)}).FirstErr())
	noError(t, brokers[east].PollRecords(ctx, 1).Err()) // so a new writer has fenced the old one

	d.cut(east, west)
	goBack()
	await(t, settleWithin, "the old writer to find the fence", func() (bool, string) {
		shown := watershed(t, nil, append([]string{"job", "show", "counts"}, d.endpoint(east)...)...)
		return strings.Contains(string(shown.stdout), "newer epoch"), string(shown.stdout) + string(shown.stderr)
	})
	d.acknowledge(east, "job", "pause", "counts")
	d.heal(east, west)
	for _, region := range []string{east, west} {
		await(t, settleWithin, "the rescale to stand in "+region+", and the pause to be a conflict", func() (bool, string) {
			j, err := d.showJob(region, "counts")
			conflicts := d.give(region, "conflicts", "list").stdout
			return j.GetShards().GetCount() == 2 && bytes.Contains(conflicts, []byte("job counts")), fmt.Sprintf("%v, %v, %s", j.GetShards(), err, conflicts)
		})
	}
}

// copyDisks kills a region of one node and copies its folder. goBack starts it again from that copy.
func (d *liveCluster) copyDisks(region string) (goBack func()) {
	disks, image := d.node(region, 0).Data, filepath.Join(d.t.TempDir(), "image")
	d.killAll(region)
	if err := os.CopyFS(image, os.DirFS(disks)); err != nil {
		d.t.Fatal(err)
	}
	return func() {
		d.killAll(region)
		if err := errors.Join(os.RemoveAll(disks), os.Rename(image, disks)); err != nil {
			d.t.Fatal(err)
		}
		d.restartAll(region)
	}
}
