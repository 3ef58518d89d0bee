package region

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// A region continues with another one whose configured addresses are all of nodes that
// are gone, and so it does after a restart.
func TestARegionStillReachesAPeerWhoseNodesWereAllReplaced(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 2, func(o *Options) { o.LearnEvery = 50 * time.Millisecond }, "a", "b")
	a, b := regions[0], regions[1]
	applied := a.apply(0, toyJob)
	f := a.feed(applied.Job.Generation, 0)
	f.send(0, 500, "x", "y")
	want := []string{"1000 x n=1 s=2 r=1 false", "1000 y n=1 s=2 r=1 false"}
	local := toyScan(watershedv1.Consistency_CONSISTENCY_LOCAL)
	b.expect(0, local, want)

	i, n := a.enter()
	a.admit(0, n)
	a.carried(0, 2)
	learned := func() []string {
		var book struct {
			Regions []struct {
				Region string
				GRPC   []string
			}
		}
		text, err := os.ReadFile(filepath.Join(b.dir, "n0", "addresses.json"))
		if err == nil {
			err = json.Unmarshal(text, &book)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		if len(book.Regions) != 1 || book.Regions[0].Region != "a" {
			return nil
		}
		return book.Regions[0].GRPC
	}
	until(t, "the new node to be known", func(context.Context) error {
		if !slices.Contains(learned(), n.GRPC) {
			return fmt.Errorf("known are %v", learned())
		}
		return nil
	})
	until(t, "remove n0", func(ctx context.Context) error {
		_, err := watershedv1.NewClusterServiceClient(a.conn(i)).RemoveNode(ctx, &watershedv1.RemoveNodeRequest{Id: "n0"})
		return err
	})
	a.carried(i, 1)
	if err := <-a.nodes[0].done; !errors.Is(err, ErrRemoved) {
		t.Fatalf("the old node ended with %v", err)
	}
	a.nodes[0] = nil

	f.send(i, 600, "x")
	want[0] = "1000 x n=2 s=4 r=2 false"
	b.expect(0, local, want)
	until(t, "the old node to be forgotten", func(context.Context) error {
		if got := learned(); !slices.Equal(got, []string{n.GRPC}) {
			return fmt.Errorf("known are %v", got)
		}
		return nil
	})
	b.stop(0)
	b.start(0, Listeners{})
	f.send(i, 700, "y")
	want[1] = "1000 y n=2 s=4 r=2 false"
	b.expect(0, local, want)
	b.apply(0, strings.Replace(toyJob, "name: toy", "name: other", 1)) // which a's catalog takes
	until(t, "the topology of both", func(ctx context.Context) error {
		top, err := watershedv1.NewClusterServiceClient(b.conn(0)).Topology(ctx, &watershedv1.TopologyRequest{})
		if err != nil {
			return err
		}
		if r := top.Regions[0]; r.Name != "a" || !r.Reachable {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
}
