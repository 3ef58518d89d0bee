package pulsar

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

func TestCallersShareAQuestionThatIsAskedAfterTheyCame(t *testing.T) {
	asked, answers := make(chan string), make(chan int)
	r := newRounds(t.Context(), func(_ context.Context, key string) (int, error) {
		asked <- key
		return <-answers, nil
	})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.get(ended, "k"); !errors.Is(err, context.Canceled) {
		t.Fatalf("a caller that has given up gets %v", err)
	}
	<-asked
	second, third := r.join("k"), r.join("k")
	answers <- 1
	<-asked
	answers <- 2
	if <-second.done; second != third || second.answer != 2 {
		t.Errorf("two callers came during the first question, and get %+v and %+v", second, third)
	}
}

func TestASlowBrokerIsNotSearched(t *testing.T) {
	t.Parallel()
	broker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "partitions":
			fmt.Fprint(w, `{"partitions":1}`)
		case "events-partition-0":
			fmt.Fprint(w, `{"state":"Ready","maxReadPosition":"3:0"}`)
		case "internalStats":
			clock.Sleep(r.Context(), time.Second)
			fmt.Fprint(w, `{"lastConfirmedEntry":"3:0","ledgers":[{"ledgerId":3}],"properties":{"index":"6"}}`)
		case "0":
			clock.Sleep(r.Context(), showWithin(0)+200*time.Millisecond)
			w.Header().Set("X-Pulsar-Broker-Entry-METADATA-index", "7")
		default:
			http.Error(w, "", http.StatusTooManyRequests)
		}
	}))
	defer broker.Close()
	c := newClient(endpoint{admin: broker.URL, namespace: "a/b"}, nil, hclog.NewNullLogger())
	defer c.endRounds()
	if b, err := c.look(t.Context(), log.Partition{Topic: "events"}); err != nil || b.committed != offsets.OfEntry(8) {
		t.Errorf("got %+v, %v", b, err)
	}
}
