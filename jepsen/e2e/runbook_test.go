package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/mirror"
)

// TestNodesAreLostAndMended: docs/runbook.md, as the operator of a region of three nodes follows it: a job's sink lacks its topic, one node is down,
// then two, one comes back with an empty disk and one without the disk of its shards' stores. Last the job is counted again, as where regions differ.
func TestNodesAreLostAndMended(t *testing.T) {
	t.Parallel()
	binary(t)
	cluster, cl := broker(t, "")
	createTopic(t, cl, "events", 1)
	r := newThreeNodes(t, cluster.ListenAddrs()[0])
	r.start()
	first, second, third := r.nodes[0], r.nodes[1], r.nodes[2]
	load := newLoad(t, map[string]*kgo.Client{solo: cl}, first.GRPC, second.GRPC, third.GRPC)
	as := map[string]string{"E": first.GRPC, "NODE": third.ID, "JOB": "events"}
	has := func(pattern string, args ...any) func(string) bool {
		return regexp.MustCompile(fmt.Sprintf(pattern, args...)).MatchString
	}
	const down = `"id":%q,"grpc":"[^"]*","http":"[^"]*","up":false`

	wait := readProcedure(t, "runbook.md", "Rows wait", map[string]string{"E": first.GRPC, "JOB": "rows"})
	must(t, append([]string{"job", "apply", writeJob(t, rowsJob)}, r.endpoint(solo)...)...)
	produceEvents(t, cl, "b", 20)
	wait.until("watershed job show", "it to say why", has("rows wait in shard .*TOPIC"))
	createTopic(t, cl, "rows", 1)
	wait.until("watershed job show", "the rows to be sent", func(said string) bool { return !strings.Contains(said, "rows wait") })

	second.Kill()
	readProcedure(t, "runbook.md", "Look first", as).until("watershed topology", "the node to be named", has(down, second.ID))
	load.goesOn()
	third.Kill()
	readProcedure(t, "runbook.md", "A shard has no leader", as).until("watershed topology", "the next one to be named", has(down, third.ID))
	third.run() // one is enough
	load.goesOn()
	readProcedure(t, "runbook.md", "A partition falls behind", as).until("watershed job show", "who reads how far behind", has(`"behind":\d+,.*"worker":"solo-`))

	if err := os.RemoveAll(second.Data); err != nil { // A node lost its disk
		t.Fatal(err)
	}
	second.start()

	third.stop()
	load.goesOn() // what is acknowledged needs the one that lost its disk
	if err := os.RemoveAll(filepath.Join(third.Data, "shards")); err != nil {
		t.Fatal(err)
	}
	third.run()
	readProcedure(t, "runbook.md", "Replace a disk", as).until("watershed shard rebuild", "the stores to be there", func(string) bool { return true })
	third.ready()
	load.goesOn()

	as["N"] = "0"
	differ := readProcedure(t, "runbook.md", "Regions differ", as)
	differ.must("watershed audit")
	await(t, settleWithin, "a replica to be rebuilt", func() (bool, string) {
		r := differ.run("watershed shard rebuild")
		if r.status != 0 { // it may lead the shard
			third.stop()
			third.start()
		}
		return r.status == 0, string(r.stderr)
	})
	differ.must("watershed job replay")
	differ.until("watershed job switch", "the replay to catch up", func(string) bool { return true })
	as["JOB"] = "rows" // the job with a sink
	differ.until("watershed job repair", "the sink to be compared", func(string) bool { return true })
	load.goesOn()
	load.whole(first.GRPC, second.GRPC, third.GRPC)
}

// TestAMirrorIsSetRight: docs/runbook.md, where a region's topic was deleted and recreated. The copy continues with the next one, and is made again
// when it is deleted.
func TestAMirrorIsSetRight(t *testing.T) {
	t.Parallel()
	bin := binary(t)
	origin, cl := broker(t, "")
	own, here := broker(t, "")
	m := newMirrored(t, origin.ListenAddrs()[0], own.ListenAddrs()[0])
	page, at := sections(t, "runbook.md")["A copy of another region's topic has stopped"], freeAddress(t)
	change := func(old, now string) {
		t.Helper()
		text, err := os.ReadFile(m.config)
		if err == nil {
			err = os.WriteFile(m.config, []byte(strings.Replace(string(text), old, now, 1)), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func() {
		t.Helper()
		p := m.newProducer()
		defer p.Close()
		if err := transaction(t.Context(), p, 0); err != nil {
			t.Fatal(err)
		}
	}
	again := func(adm *kgo.Client, topic string) {
		t.Helper()
		m.process.Stop(stopWithin)
		if _, err := kadm.NewClient(adm).DeleteTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
	}
	first := log.Partition{Topic: mirroredTopic}

	change("interval:", "http: "+at+"\ninterval:")
	m.start(bin)
	write()
	sameLog(t, m.east, m.west, east, first)
	again(cl, mirroredTopic)
	createTopic(t, cl, mirroredTopic, mirroredPartitions)
	write()
	m.start(bin)
	id := ""
	await(t, settleWithin, "the mirror to say why it has stopped", func() (bool, string) {
		answer, err := http.Get("http://" + at + "/healthz")
		if err != nil {
			return false, err.Error()
		}
		defer answer.Body.Close()
		said, err := io.ReadAll(answer.Body)
		if found := regexp.MustCompile(`topic was made again: the source topic's id is now (\w+)`).FindSubmatch(said); found != nil {
			id = string(found[1])
		}
		return id != "", fmt.Sprintf("%s %v", said, err)
	})
	if !strings.Contains(page, "`topic was made again`") || !strings.Contains(page, "under `renewed` in the mirror's configuration") {
		t.Errorf("the page does not say what to do: %s", page)
	}
	m.process.Stop(stopWithin)
	change("{region: "+east, "{renewed: [{topic: "+mirroredTopic+", id: "+id+"}], region: "+east)
	m.start(bin)
	await(t, settleWithin, "the copy to go on with the next topic", func() (bool, string) {
		r, err := mirror.NewCopies(m.west, east).Reach(t.Context(), first)
		return err == nil && r.TopicID.String() == id && r.Offset > 0, fmt.Sprint(r, err)
	})

	again(here, mirror.Topic(east, mirroredTopic))
	m.start(bin)
	write()
	sameLog(t, dialKafka(t, m.from), dialKafka(t, own.ListenAddrs()[0]), east, first) // clients that know nothing of the topics before
}
