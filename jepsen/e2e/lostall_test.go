package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/keyspace"
)

// Two regions and a witness are gone with their disks, and are restored as docs/operations/restore.md says; their Kafkas are left. The first
// one continues alone, which is refused while another region answers, and emits again. The second one is taken in, keeps aside what only its checkpoint
// has, and emits as well when it owns the shards: above the rows that it had sent by epochs which the first one's checkpoint knows nothing of. A new
// witness is taken in.
func TestAllRegionsAreRestoredFromCheckpointsAndEmitAgain(t *testing.T) {
	t.Parallel()
	binary(t)
	_, proxy := s3.Serve(t)
	kafka, here := broker(t, "")
	other, there := broker(t, "")
	tr := &traffic{t: t, clients: map[string]*kgo.Client{east: here, west: there}}
	for _, cl := range tr.clients {
		createTopic(t, cl, "events", 1)
		createTopic(t, cl, "rows", 1)
	}
	at := func(l *node, args ...string) []byte {
		return must(t, append(args, "--endpoint", l.GRPC)...)
	}
	c := newCluster(t, 2)
	a, b, tie := c.addSingle(east, kafka.ListenAddrs()...), c.addSingle(west, other.ListenAddrs()...), c.addSingle("tie")
	url := fmt.Sprintf("checkpoints: {url: %q, interval: 1h}\n", proxy.Place("lost"))
	a.More, b.More = url, url
	// emits has both Kafkas get events of a user that end more windows, and waits for a row of them in a region's, above an epoch. It
	// returns the row's.
	events := 0
	emits := func(region, who string, above uint64) (epoch uint64) {
		t.Helper()
		for keyspace.ShardOf(crdt.Text(who).AppendKey(nil), 2) != 0 { // shards have epochs of their own
			who += "x"
		}
		events += 6
		for _, cl := range tr.clients {
			produceEvents(t, cl, who, events)
		}
		tr.consume(region, 30*time.Second, "a row of "+who+" in "+region, func(rec *kgo.Record) (bool, string) {
			if n, err := strconv.ParseUint(header(rec, "epoch"), 10, 64); err == nil && n > above && strings.Contains(string(rec.Key), who) {
				epoch = n
			}
			return epoch > 0, fmt.Sprintf("none above epoch %d", above)
		}, "rows")
		return epoch
	}

	for _, l := range []*node{a, b, tie} {
		l.start()
	}
	at(a, "job", "apply", writeJob(t, rowsJob))
	load := newLoad(t, map[string]*kgo.Client{east: here, west: there}, a.GRPC, b.GRPC)
	load.goesOn()
	first := emits(east, "first", 0)
	kept := load.acknowledged()
	at(a, "checkpoint", "now")
	for _, to := range []string{west, east, west} {
		mustFlip(t, "--to", to, "--all", "--endpoint", a.GRPC)
	}
	before := emits(west, "second", first)
	at(b, "checkpoint", "now")
	alone := strings.Replace(url, "}", ", restore: latest, alone: true}", 1)
	for i, l := range []*node{a, b, tie} {
		l.lose()
		l.Region.Member = i + 4
		if l == a {
			a.More = alone
			a.startRefused("only when all other regions are lost")
		}
	}
	tie.Region.Added = true
	load.only(kept)
	page := readProcedure(t, "operations/restore.md", "When every region is lost", map[string]string{"E": a.GRPC})
	page.says("`checkpoints.alone: true` in addition to `checkpoints.restore`", "`added: true`")
	a.start()
	page.until("watershed owner show", "the first one to serve alone", serves(east))
	a.More = url
	a.config() // as the page says, for its next start
	b.More = strings.Replace(url, "}", ", restore: latest}", 1)
	b.start()
	tie.start()
	emits(east, "third", before)
	page.until("watershed owner show", "the others to be taken in", func(said string) bool {
		return strings.Count(said, `"region":"tie","state":"witness"`) == 6 && strings.Count(said, `"region":"`+west+`","state":"copy"`) == 6
	})
	page.until("watershed conflicts list", "what only "+west+" had to be kept aside", func(said string) bool {
		return strings.Contains(said, `"regions":["`+west+`"]`) && strings.Contains(said, `"operation":"state"`)
	})
	mustFlip(t, "--to", west, "--all", "--endpoint", a.GRPC)
	emits(west, "fourth", before)
	load.goesOn()
	load.whole(a.GRPC, b.GRPC)
}
