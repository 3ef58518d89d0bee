package pgwire

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// totals is a relation that begins with the rows a|1 and b|2. It then takes the changes of p.changes: a negative total deletes.
func (p *port) totals() query.Relation {
	columns := []query.Column{column("shop", sqltype.Text), column("total", sqltype.Int)}
	follow := func(ctx context.Context, f query.Following) error {
		p.scans.Add(1)
		defer p.scans.Add(-1)
		change := func(shop string, total int64) error {
			row := []crdt.Value{crdt.Text(shop), crdt.Int(total)}
			if total < 0 {
				return f.Delete(row)
			}
			if _, wanted, err := f.Judge(row); !wanted {
				return err
			}
			return f.Upsert()
		}
		err := change("a", 1)
		if err == nil {
			clock.Sleep(ctx, time.Second)
			err = change("b", 2)
		}
		if err == nil {
			err = f.Synced()
		}
		for err == nil {
			select {
			case total := <-p.changes:
				err = change("a", total)
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return err
	}
	return query.Relation{Name: "totals", Columns: columns, Changes: &query.Changes{Columns: columns, Key: 1, Follow: follow}}
}

// hears compares the next answers, of a statement that goes on.
func (c *client) hears(want ...string) {
	c.t.Helper()
	for _, w := range want {
		if got := c.next(); got != w {
			c.t.Fatalf("got %s, want %s", got, w)
		}
	}
}

func (p *port) cancel(c *client) {
	synctest.Wait()
	other := p.open()
	other.send(&c.key)
	other.expect("closed")
}

func TestASubscriptionSendsEachRowAtOnceUntilItIsCancelled(t *testing.T) {
	for text, want := range map[string][]string{
		"SUBSCRIBE totals": {"[_op shop total]", "(upsert|a|1)", "(upsert|b|2)", "(upsert|a|5)", "(delete|a|)"},
		"SUBSCRIBE TO totals WITH (snapshot = false, PROGRESS)":                   {"[_op shop total]", "(progress||)", "(upsert|a|5)", "(delete|a|)"},
		"SUBSCRIBE (SELECT 2 * total AS n, t.shop FROM totals t WHERE total > 1)": {"[_op n shop]", "(upsert|4|b)", "(upsert|10|a)", "(delete||a)"},
		"COPY (SUBSCRIBE totals (shop) WITH (SNAPSHOT off)) TO STDOUT CSV HEADER": {"copy:0 [0 0]", `"_op,shop\n"`, `"upsert,a\n"`, `"delete,a\n"`},
	} {
		inBubble(t, func(t *testing.T, p *port) {
			c := p.logIn()
			c.send(&pgproto3.Query{String: text})
			p.changes <- 5
			p.changes <- -1
			c.hears(want...)
			p.cancel(c)
			c.expect("ERROR:57014 ready:I")
			p.holds(1, 0)
		})
	}
}

func TestOnlyAQueryThatGoesRowByRowAndHasTheKeyCanBeSubscribedTo(t *testing.T) {
	c := serve(t).logIn()
	for text, code := range map[string]string{
		"nothing": "42P01", "rides": "42809", "pg_class": "42809", "(SELECT total FROM totals)": "42P10", "(SELECT lower(shop) AS shop FROM totals)": "42P10",
		"(SELECT 1)": "0A000", "(SELECT * FROM totals LIMIT 1)": "0A000", "(SELECT * FROM totals, rides)": "0A000", "(SELECT count(*) FROM totals)": "0A000",
		"(SELECT shop, rank() OVER () FROM totals)": "0A000", "(SELECT shop, generate_series(1, 2) FROM totals)": "0A000",
		"(SELECT * FROM totals WHERE total IN (SELECT n FROM rides))": "0A000", "(SELECT * FROM totals UNION SELECT * FROM totals)": "0A000",
		"totals AS OF 5": "0A000", "totals ENVELOPE UPSERT": "0A000", "totals WITH (snapshot = maybe)": "42601", "totals WITH (other)": "42601",
	} {
		c.send(&pgproto3.Query{String: "SUBSCRIBE " + text})
		if got := c.answers(); got != "ERROR:"+code+" ready:I" {
			t.Errorf("%s: %s, want %s", text, got, code)
		}
	}
}

func TestAFetchWaitsForTheSnapshotOrARowOrItsTimeout(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		const columns = "[_op shop total] "
		c := p.logIn()
		c.ask("BEGIN; DECLARE c CURSOR FOR SUBSCRIBE totals; FETCH ALL c", "<BEGIN> <DECLARE CURSOR> "+columns+"(upsert|a|1) (upsert|b|2) <FETCH 2> ready:T")
		c.ask("FETCH ALL c WITH (timeout = '0s')", columns+"<FETCH 0> ready:T")
		time.AfterFunc(time.Hour, func() { p.changes <- 3 })
		c.ask("FETCH 100 c", columns+"(upsert|a|3) <FETCH 1> ready:T")
		p.after(time.Hour) // a quiet cursor may rest
		for i := range int64(3) {
			time.AfterFunc(time.Duration(1+i)*time.Second, func() { p.changes <- 4 + i })
		}
		c.ask("FETCH ALL FROM c WITH (TIMEOUT '2500ms')", columns+"(upsert|a|4) (upsert|a|5) <FETCH 2> ready:T")
		c.ask("FETCH 1 c WITH (timeout = '1min')", columns+"(upsert|a|6) <FETCH 1> ready:T")
		c.ask("CLOSE c", "<CLOSE CURSOR> ready:T")
		p.holds(1, 0)
		c.ask("FETCH c WITH (timeout = 'soon')", "ERROR:"+string(sql.WrongValue)+" ready:E")
	})
}

func TestACursorWithoutASnapshotHasTheChangesAfterItsDeclaration(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		c.ask("DECLARE c CURSOR WITH HOLD FOR SUBSCRIBE totals WITH (snapshot false)", "<DECLARE CURSOR> ready:I")
		p.holds(1, 1)
		p.changes <- 3
		c.ask("FETCH ALL c", "[_op shop total] (upsert|a|3) <FETCH 1> ready:I")
		p.changes <- 4
		c.send(&pgproto3.Query{String: "FETCH ALL c WITH (timeout = '1h')"})
		c.hears("[_op shop total]", "(upsert|a|4)")
		p.cancel(c) // the client drops that row, so the cursor must not go on
		c.expect("ERROR:57014 ready:I")
		c.ask("FETCH c", "ERROR:34000 ready:I")
	})
}

func TestAPortalOfASubscriptionIsSuspendedAtItsLimit(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		c.ask("BEGIN", "<BEGIN> ready:T")
		c.round("ParseComplete BindComplete (upsert|a|1) PortalSuspended ready:T", parse("", "SUBSCRIBE (SELECT * FROM totals WHERE shop = $1)"), bind("p", "", "a"), execute("p", 1))
		p.changes <- 3
		p.changes <- 4
		c.round("(upsert|a|3) (upsert|a|4) PortalSuspended ready:T", execute("p", 2))
		c.ask("COMMIT", "<COMMIT> ready:I")
		p.holds(1, 0)
	})
}

func TestAFetchSizeHoldsNoRowBack(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		c.ask("BEGIN", "<BEGIN> ready:T")
		c.round("ParseComplete BindComplete (upsert|a|1) (upsert|b|2) PortalSuspended ready:T", parse("", "SUBSCRIBE totals"), bind("p", ""), execute("p", 100))
		time.AfterFunc(time.Hour, func() { p.changes <- 3 })
		c.round("(upsert|a|3) PortalSuspended ready:T", execute("p", 100))
	})
}

func TestALoopOfPsycopgGetsNoShortPage(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		const columns = "[_op shop total] "
		c := p.logIn()
		c.ask("BEGIN; DECLARE c CURSOR FOR SUBSCRIBE totals", "<BEGIN> <DECLARE CURSOR> ready:T")
		c.round(columns+"ready:T", &pgproto3.Describe{ObjectType: ofPortal, Name: "c"})
		want := columns + "NoticeResponse (upsert|a|1) (upsert|b|2) "
		for total := int64(3); total <= psycopgPage; total++ {
			time.AfterFunc(time.Duration(total)*time.Second, func() { p.changes <- total })
			want += fmt.Sprintf("(upsert|a|%d) ", total)
		}
		c.ask("FETCH FORWARD 100 FROM c", want+"<FETCH 100> ready:T")
		p.changes <- 0
		c.ask("FETCH FORWARD 50 FROM c", columns+"(upsert|a|0) <FETCH 1> ready:T")
	})
}

func TestARequestToCancelReachesItsSessionThroughAnotherNodeAtABoundedRate(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		other := serve(t)
		var forwarded atomic.Int64
		other.o.CancelElsewhere = func(_ context.Context, key []byte) {
			forwarded.Add(1)
			p.Cancel(key)
		}
		c := p.logIn()
		c.send(&pgproto3.Query{String: "SUBSCRIBE totals"})
		c.hears("[_op shop total]", "(upsert|a|1)", "(upsert|b|2)")
		other.cancel(c)
		c.expect("ERROR:57014 ready:I")

		const burst = int64(forwardBurst / forwardEvery)
		for range 2 * burst {
			other.cancelAnywhere(t.Context(), []byte("stranger"))
		}
		if n := forwarded.Load(); n < burst || n > burst+1 {
			t.Errorf("%d requests were passed on at once", n)
		}
	})
}

func TestASubscriberThatTakesNoRowsIsCutOffAndToldSo(t *testing.T) {
	for name, begin := range map[string]func(*client){
		"stream": func(c *client) { c.send(&pgproto3.Query{String: "SUBSCRIBE totals"}) },
		"cursor": func(c *client) {
			c.send(&pgproto3.Query{String: "BEGIN; DECLARE c CURSOR FOR SUBSCRIBE totals; FETCH c"})
			c.answers()
		},
	} {
		inBubble(t, func(t *testing.T, p *port) {
			c := p.logIn()
			begin(c)
			for range 2 * feedRows {
				p.changes <- 3
			}
			p.after(fetchWithin - time.Second)
			p.holds(1, 1)
			p.after(3 * time.Second)
			p.holds(1, 0)
			if name == "cursor" {
				c.send(&pgproto3.Query{String: "FETCH ALL c"})
			}
			if got := c.answers(); !strings.Contains(got, "(upsert|a|3) ERROR:53000 ready:") || counted(p.slow) != 1 {
				t.Errorf("%s: it is counted %v times, and told %s", name, counted(p.slow), got)
			}
		})
	}
}

func TestASubscriberIsToldThatTheNodeStopsOrItsTokenIsRevoked(t *testing.T) {
	for code, end := range map[string]func(*port){"57P01": func(p *port) { go p.stop() }, "28000": func(p *port) { p.revoke() }} {
		for _, text := range []string{"SUBSCRIBE totals WITH (snapshot = false)", "DECLARE c CURSOR WITH HOLD FOR SUBSCRIBE totals WITH (snapshot = false); FETCH c"} {
			inBubble(t, func(t *testing.T, p *port) {
				c := p.logIn()
				c.send(&pgproto3.Query{String: text})
				for c.next() != "[_op shop total]" {
				}
				p.after(time.Minute)
				end(p)
				c.hears("ERROR:" + code)
			})
		}
	}
}

func counted(c prometheus.Counter) float64 {
	var m dto.Metric
	_ = c.Write(&m) // a counter has no error
	return m.GetCounter().GetValue()
}
