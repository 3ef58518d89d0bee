package groups

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// running runs a test in virtual time. eu has no state yet, and a group has caught up in us. settle runs a mirror in eu for a while,
// and returns what the nodes then read.
func running(t *testing.T, test func(w *world, settle func(groups ...string) ([]Status, error))) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0)
		delete(w.eu.topics, StateTopic("d", "us"))
		w.flow(10)
		newConsumer().finish(w.us, 0)
		test(w, func(groups ...string) ([]Status, error) {
			m := w.eu.translator()
			m.c.Except = []string{"cache-*"}
			if groups != nil {
				m.c.Groups = groups
			}
			defer clock.Beside(t.Context(), m.Run)()
			clock.Sleep(t.Context(), 2*StaleAfter)
			synctest.Wait()
			return Read(t.Context(), w.eu, "d", "us", time.Now())
		})
	})
}

func TestKafkaStreamsIgnoresAMarkAndAPlainOneIsRecognisedToo(t *testing.T) {
	running(t, func(w *world, settle func(...string) ([]Status, error)) {
		if list, err := settle(); err != nil || len(list) != 1 || list[0].State != Current {
			w.Fatalf("%+v, %v", list, err)
		}
		metadata := w.eu.committed("app")[0].Metadata
		decoded, err := base64.StdEncoding.DecodeString(metadata)
		if err != nil || decoded[0] <= 2 { // the versions of Kafka Streams' format
			w.Errorf("Kafka Streams would not ignore %q: %v", metadata, err)
		}
		if (commits{0: {Metadata: string(decoded)}}).own() {
			w.Errorf("%q is taken for a consumer's", decoded)
		}
	})
}

func TestAGroupThatNoListNamesIsReportedAndLeftAlone(t *testing.T) {
	running(t, func(w *world, settle func(...string) ([]Status, error)) {
		list, err := settle("other")
		if err != nil || len(list) != 1 || list[0].State != Untranslated || list[0].Detail != isUndecided || len(w.eu.committed("app")) > 0 {
			w.Errorf("got %+v, %v, and the commits %v", list, err, w.eu.committed("app"))
		}
	})
}

func TestGroupsThatCantBeTranslatedAreReported(t *testing.T) {
	running(t, func(w *world, settle func(...string) ([]Status, error)) {
		w.eu.outputs.Others = []string{"nested"}
		w.us.shares = map[string][]string{"queue": {sinkTopic, "orders"}, "cache-1": {sinkTopic}, "shared": {sinkTopic}}
		w.eu.shares = map[string][]string{"shared": {sinkTopic}}
		nested := map[log.Partition]kafka.Commit{{Topic: "nested"}: {Offset: 1}}
		w.us.commits["audit"], w.us.commits["cache-2"], w.us.commits["both"], w.eu.commits["both"] = nested, nested, nested, nested
		list, err := settle()
		var got []string
		for _, s := range list {
			got = append(got, fmt.Sprintf("%s %s %s %t", s.Group, s.Topic, s.State, strings.Contains(s.Detail, "offsets.except")))
		}
		if want := "app rows current false, audit nested untranslated true, queue rows untranslated true"; err != nil || strings.Join(got, ", ") != want {
			w.Errorf("got %q, %v; want %s", got, err, want)
		}
	})
}

func TestAListedGroupThatIsHiddenIsReported(t *testing.T) {
	running(t, func(w *world, settle func(...string) ([]Status, error)) {
		w.us.hidden = "app"
		if _, err := settle("app"); !strings.Contains(fmt.Sprint(err), "not authorized for group app") {
			w.Errorf("a group that the mirror may not describe: %v", err)
		}
	})
}

func TestTheNodesHearWhyAMirrorHasNoReport(t *testing.T) {
	running(t, func(w *world, settle func(...string) ([]Status, error)) {
		w.eu.refusal = errors.New("no more topics")
		if _, err := settle(); !errors.Is(err, ErrOff) || !strings.Contains(w.eu.problem, "no more topics") {
			w.Errorf("without a topic: %v, and the nodes have heard %q", err, w.eu.problem)
		}
		w.eu.topics[StateTopic("d", "us")] = make([][]log.Record, 1)
		if _, err := settle(); err == nil || !strings.Contains(w.eu.problem, "too few partitions") {
			w.Errorf("with one partition: %v, and the nodes have heard %q", err, w.eu.problem)
		}
		delete(w.eu.topics, StateTopic("d", "us"))
		w.eu.refusal = nil
		if _, err := settle(); err != nil || w.eu.problem != "" {
			w.Errorf("with a topic: %v, and the nodes have heard %q", err, w.eu.problem)
		}
	})
}
