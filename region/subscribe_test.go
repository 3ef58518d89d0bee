package region

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// One shard is at the subscriber's node, and one elsewhere.
func TestASubscriberHasTheRowsOfAScanThroughASwitchAndExpiry(t *testing.T) {
	t.Parallel()
	w := newTwins(scattered(t, 2, 2), strings.Replace(toyJob, "s: sum(v)", "total: sum(v)", 1))
	w.old[0].send(0, 3500, "old")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	kept := map[string]string{}
	rows := func() string { return strings.Join(slices.Sorted(maps.Values(kept)), ";") + ";" }
	all := &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy"}}
	scanned := func() (text string) {
		until(t, "a scan", func(ctx context.Context) (err error) {
			text, _, err = w.read(ctx, 0, all, nil)
			return err
		})
		return strings.Join(slices.Sorted(strings.SplitSeq(strings.TrimSuffix(text, ";"), ";")), ";") + ";"
	}
	var atSync []string
	watch, err := w.narrowClient(0).Subscribe(ctx, all.GetSelection(), client.SubscribeOptions{Synced: func() {
		atSync = append(atSync, rows())
		w.next[0].send(0, 2500, "a") // so that Next returns
		w.old[0].send(0, 2500, "a")
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	follow := func(done func() bool) {
		t.Helper()
		for !done() {
			if !watch.Next() {
				t.Fatalf("%v, with the rows\n%s\nwant\n%s", watch.Err(), rows(), scanned())
			}
			row := watch.Row()
			key := fmt.Sprint(row.GetWindowEndMs(), row.GetKey()[0].GetText())
			kept[key] = shownRow(row)
			if row.GetRetracted() {
				delete(kept, key)
			}
		}
	}
	syncs := func(n int) {
		t.Helper()
		want := scanned()
		if follow(func() bool { return len(atSync) >= n }); atSync[n-1] != want {
			t.Fatalf("when it is synced it has\n%s\nwant\n%s", atSync[n-1], want)
		}
	}
	syncs(1)
	w.give(0, 1000, w.next[0]) // which lacks the key old
	syncs(2)
	for id := range keyspace.ShardID(2) {
		until(t, "a horizon", func(ctx context.Context) error {
			holder := cmp.Or(w.nodes[0].node.local.Get(id), w.nodes[1].node.local.Get(id))
			_, err := holder.Propose(ctx, &shard.Horizon{Generation: w.next[0].id, H: 2000})
			return err
		})
	}
	want := scanned()
	if strings.Contains(want, "2000") || !strings.Contains(want, "1000") {
		t.Fatalf("the scan has %s", want)
	}
	follow(func() bool { return rows() == want })
}
