package e2e

import (
	"bytes"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/proto/client"
)

// What the other one has written to tables meanwhile no longer stands in its log. The region gets a copy of
// all tables instead, which takes nothing from what it has written itself.
func TestARegionLongAwayGetsACopyOfTablesAndKeepsItsWrites(t *testing.T) {
	t.Parallel()
	d := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 1, cuts: true, more: "raft: {log_bytes: 64KiB}\n"})
	for _, x := range []string{"visits counter", "mottos register", "tags set"} {
		name, kind, _ := strings.Cut(x, " ")
		d.mustTable(east, "apply", writeTable(t, name, "type: "+kind+"\n"))
	}
	d.mustTable(east, "incr", "visits", "home", "1")
	d.mustTable(east, "add", "tags", "home", "red")
	d.awaitValue(west, "visits", "home", "1")
	d.awaitValue(west, "tags", "home", "red")

	d.cut(east, west)
	d.mustTable(east, "incr", "visits", "home", "10")
	d.mustTable(east, "remove", "tags", "home", "red")
	d.mustTable(west, "incr", "visits", "home", "200")
	d.mustTable(west, "add", "tags", "home", "blue")
	c, err := client.New(d.Regions[east].GRPC, client.WithPatience(settleWithin))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var writing errgroup.Group
	for range 8 { // 90 MB: a snapshot is made after no more than 80, and the log is cut behind it
		writing.Go(func() error {
			for range 190 {
				if _, err := c.Table("mottos").Put(t.Context(), "home", bytes.Repeat([]byte("x"), 60_000)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := writing.Wait(); err != nil {
		t.Fatal(err)
	}
	d.mustTable(east, "put", "mottos", "home", "last")
	d.heal(east, west)
	for _, region := range []string{west, east} {
		d.awaitValue(region, "visits", "home", "211")
		d.awaitValue(region, "tags", "home", "blue")
		d.awaitValue(region, "mottos", "home", "last")
	}
}
