package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/mirror"
)

// recordedEnv asks for the series in this file, which jepsen/processors.sh runs: folds and pipes through the bad days of operators.
const recordedEnv = "WATERSHED_RECORDED_FAULTS"

func recordedSeries(t *testing.T) {
	if os.Getenv(recordedEnv) == "" {
		t.Skipf("a series of its own: set %s=1", recordedEnv)
	}
	binary(t)
}

// numbersPipe reads the topic of the fold.
var numbersPipe = strings.Replace(drawsPipe, "topic: lots", "topic: numbers", 1)

// piped waits until the pipe has written the rows of some records of a region, and checks that they stand in its topic once.
func (m *foldDeployment) piped(region string, records []foldEvent) {
	m.t.Helper()
	var want, got []string
	for _, x := range records {
		if x.n%7 != 0 && x.n%11 != 0 && x.n != deadly {
			want = append(want, slices.Repeat([]string{fmt.Sprintf(`{"ts":%d,"n":%d`, x.time, x.n)}, 2)...)
		}
	}
	await(m.t, settleWithin, "the pipe to be through", func() (bool, string) {
		c, said := countsAt(m.t, "pipe", "draws", m.endpoint(region)...)
		return 2*c.Written >= len(want), said
	})
	if err := m.tr.clients[region].ProduceSync(m.t.Context(), &kgo.Record{Topic: "drawn", Value: []byte("end")}).FirstErr(); err != nil {
		m.t.Fatal(err)
	}
	m.tr.consume(region, settleWithin, "the pipe's rows", func(rec *kgo.Record) (bool, string) {
		kept, _, isRow := strings.Cut(string(rec.Value), `,"id":`)
		if isRow {
			got = append(got, kept)
		}
		return !isRow, "its end has not come"
	}, "drawn")
	sameLines(m.t, "the pipe's topic", got, want)
}

func TestRecordedFoldsCountOnceOnRealKafka(t *testing.T) {
	recordedSeries(t)
	_, flags := realKafkaOf(t.Context(), t, east)
	foldsInOneRegion(t, flags...)
}

// One record ends the processor of a fold and of a pipe each time. Both pass it over, and nothing else.
func TestRecordedFoldAndPipeSkipOnlyTheRecordThatCrashesThem(t *testing.T) {
	recordedSeries(t)
	m := startMixing(t, "]", []string{east}, "--nodes", "1", "--pipe", writeJob(t, numbersPipe))
	own := m.logs[east]
	own[400].n = deadly
	for i := range mixRounds {
		m.round(i, east)
	}
	if said := m.shown(east, mixEnd); !strings.Contains(said, `"events":1799,`) {
		t.Errorf("job show says %s", said)
	}
	m.piped(east, own)
	own[400].n = 50 // which the function refuses
	want, _ := mixedByHand(own)
	got, _ := m.sent(east)
	sameLines(t, "the fold's topic", got, want)
}

// A region is lost with its disks, and goes on from a checkpoint. The fold sends the rows since then again, and the pipe writes none twice.
func TestRecordedFoldResendsAfterARestoreAndPipeDoesNot(t *testing.T) {
	recordedSeries(t)
	_, proxy := s3.Serve(t)
	kafka, _ := broker(t, "")
	self, _ := os.Executable()
	m := &foldDeployment{logs: map[string][]foldEvent{east: mixedLog(east, 0)}}
	begin := func(member int, more string) *testRegion {
		in := incarnation(t, kafka.ListenAddrs(), member, 2, fmt.Sprintf(`url: "%s", interval: 1h%s`, proxy.Place("recorded"), more), fmt.Sprint("n", member))
		in.More += fmt.Sprintf("processors: [{command: [%q]}]\n", self)
		in.start()
		m.deployment = in.deployment
		return in
	}
	first := begin(1, "")
	m.tr = newTraffic(t, m.deployment, nil, "numbers", "mixed", "refused", "drawn", "undrawn")
	m.until(east, "job", "apply", writeJob(t, fmt.Sprintf(mixesJob, "]")))
	m.until(east, "pipe", "apply", writeJob(t, numbersPipe))
	for i := range 4 {
		m.round(i, east)
		if m.shown(east, int64(i+1)*mixRound*20); i == 1 {
			first.checkpoints("checkpoint", "now")
		}
	}
	first.lose()
	begin(2, ", restore: latest")
	m.round(4, east)
	m.round(5, east)
	m.folded(east, 1799)
	m.shown(east, mixEnd)
	got, _ := m.sent(east)
	want, _ := mixedByHand(m.logs[east])
	t.Logf("%d rows, of which %d came again", len(want), len(got)-len(want))
	sameLines(t, "the fold's topic", slices.Compact(got), want)
	m.piped(east, m.logs[east])
}

// The owner folds on with the witness and is lost; the other region, which has none of that, is forced. In the history that stands each event is
// folded once.
func TestRecordedFoldTakesEachEventOnceThroughAForce(t *testing.T) {
	recordedSeries(t)
	m := startMixing(t, "], unreachable: {partial: 1s}", []string{east, west}, "--nodes", "1", "--witness", "witness")
	m.round(0, east, west)
	m.shown(west, 5000)
	m.holds(west, 2*mixRound)
	m.dev.killAll(west)
	m.round(1, east, west)
	m.shown(east, 11_000)
	m.dev.killAll(east)
	m.dev.restartAll(west)
	m.until(west, "owner", "force", "--to", west, "--all", "--yes")
	m.round(2, east, west)
	m.shown(west, 17_000)
	m.dev.restartAll(east)
	for i := 3; i < mixRounds; i++ {
		m.round(i, east, west)
	}
	_, refused := mixedByHand(m.logs[east], m.logs[west])
	for _, region := range []string{west, east} {
		m.folded(region, 3598)
		if said := m.shown(region, mixEnd); !strings.Contains(said, fmt.Sprintf(`"refused":%d,`, refused)) {
			t.Errorf("%s says %s", region, said)
		}
	}
	got, _ := m.sent(east, west)
	if events := strings.Count(strings.Join(slices.Compact(got), ""), `"late: `); events < 3598-refused {
		t.Errorf("%d events have a row; want %d at least", events, 3598-refused)
	}
}

// A topic is made again under a fold and a pipe, and sealed. Another region has a copy of records that its own has not read: the fold gets them,
// and the pipe, which runs in its own region alone, does not.
func TestRecordedFoldGetsASealedLogsRestAndPipeDoesNot(t *testing.T) {
	recordedSeries(t)
	m := startMixing(t, "]", []string{east, west}, "--nodes", "1", "--mirror", "--pipe", writeJob(t, numbersPipe))
	own := m.logs[east]
	m.round(0, east, west)
	m.shown(east, 5000)
	await(t, settleWithin, "the pipe to be through", func() (bool, string) {
		c, said := countsAt(t, "pipe", "draws", m.endpoint(east)...)
		return c.Written+c.Filtered+c.Invalid == 2*mixRound, said
	})
	m.dev.kill(east, 0)
	m.round(1, east)
	copies := mirror.NewCopies(dialKafka(t, m.Regions[west].Kafka[0]), east)
	await(t, settleWithin, "the copy", func() (bool, string) {
		reach, err := copies.Reach(t.Context(), log.Partition{Topic: "numbers"})
		return err == nil && reach.Offset == 2*mixRound, fmt.Sprint(reach, err)
	})
	cl := m.tr.clients[east]
	if _, err := kadm.NewClient(cl).DeleteTopic(t.Context(), "numbers"); err != nil {
		t.Fatal(err)
	}
	createTopic(t, cl, "numbers", 1)
	cl.PurgeTopicsFromClient("numbers")
	m.round(2, east)
	m.dev.restart(east, 0)
	m.until(east, "source", "seal", east+"/numbers")
	missed := fmt.Sprintf("pipe draws stopped at offset %d, and reads no copies: it misses the records from there up to offset %d", mixRound, 2*mixRound)
	if r := watershed(t, nil, append([]string{"source", "seal", east + "/numbers/0@0"}, m.endpoint(east)...)...); !strings.Contains(string(r.stderr), missed) {
		t.Errorf("the seal says %s; want %s", r.stderr, missed)
	}
	for i := 1; i < mixRounds; i++ {
		if m.round(i, west); i > 2 {
			m.round(i, east)
		}
	}
	m.folded(east, 3598)
	m.shown(east, mixEnd)
	got, _ := m.sent(east, west)
	want, _ := mixedByHand(own, m.logs[west])
	sameLines(t, "the fold's topics", got, want)
	await(t, settleWithin, "the pipe to be through", func() (bool, string) {
		c, said := countsAt(t, "pipe", "draws", m.endpoint(east)...)
		return c.Written+c.Filtered+c.Invalid == (2*mixRounds-1)*mixRound, said
	})
	m.piped(east, slices.Concat(own[:mixRound], own[2*mixRound:]))
}
