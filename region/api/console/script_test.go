package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/jepsen/browser"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// serve returns the address of a handler. It has TLS, as the cookie needs.
func serve(t *testing.T, h http.Handler) string {
	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = hclog.NewNullLogger().StandardLogger(nil) // the browser's first handshake fails, since it does not know the authority
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

// refresh spares a test the wait for the next refresh.
func refresh(p *browser.Page) { run(p, `document.dispatchEvent(new Event("visibilitychange"))`) }

func run(p *browser.Page, script string) { browser.Eval[bool](p, "{"+script+"}; true") }

func expectTrue(t *testing.T, p *browser.Page, conditions ...string) {
	t.Helper()
	for _, c := range conditions {
		if !browser.Eval[bool](p, c) {
			t.Errorf("not true: %s", c)
		}
	}
}

func TestABadDayIsAccessible(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	address := serve(t, f.console)
	p := browser.Open(t, address+loginPath)
	p.Audit("login")
	for i, path := range deploymentPages {
		p.Go(address + path)
		run(p, `document.querySelector("#serving details")?.setAttribute("open", "")`)
		p.Audit(fmt.Sprint("bad-day-", i))
	}
}

func TestAThousandShardsFitANarrowWindow(t *testing.T) {
	f := newFake(t)
	f.show(troubled(1000))
	p := browser.Open(t, serve(t, f.console))
	p.Width(browser.Narrow)
	p.Await("#regions", "up to 16 shards")
	p.Click("nav a", "Shards")
	p.Await("#s999", "")
	expectTrue(t, p, `document.querySelectorAll(".squares a").length == 1000`, `document.documentElement.scrollWidth <= innerWidth`)
	p.Type("[name=shard]", "999")
	p.Press(browser.Enter)
	p.Await("h1", "Shard 999")
}

func TestRefreshingKeepsWhatTheVisitorDoes(t *testing.T) {
	f, o := newFake(t), troubled(8)
	f.show(o)
	address := serve(t, f.console)
	p := browser.Open(t, address)
	p.Width(browser.Narrow)
	p.Click("#serving summary", "")
	run(p, `window.table = document.querySelector("#regions .scroll"); table.focus(); table.scrollLeft = 50;
		getSelection().selectAllChildren(document.querySelector("#late span"))`)
	top := browser.Eval[float64](p, "table.getBoundingClientRect().top")
	o.Answers[1].Text, o.Regions[0].RecordsPerSecond, o.Unknown = "surge is 3 min late.", 777, nil
	f.show(o)
	p.Await("#region-us-east", "777") // by the timer
	expectTrue(t, p, `document.activeElement == table`, `table.scrollLeft == 50`, `document.querySelector("#serving details").open`,
		`String(getSelection()).includes("2 min")`, fmt.Sprintf("Math.abs(table.getBoundingClientRect().top - %v) < 2", top))

	p.Go(address + shardsPath)
	p.Type("input", "5")
	o.Owners[7] = 0
	f.show(o)
	refresh(p)
	p.Await("section", "Fine 4 shards")
	expectTrue(t, p, `document.activeElement.value == "5"`)

	// A shard that changes its group is another element.
	run(p, `document.getElementById("s7").focus()`)
	o.Owners[7] = -1
	f.show(o)
	refresh(p)
	p.Await("section", "Fine 3 shards")
	expectTrue(t, p, `document.activeElement.id == "s7"`)
}

func TestADialogFollowsWhatIsTypedAndOutlastsRefreshing(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	f.fail("ClusterService/DiscardConflict", codes.FailedPrecondition, "the ledger is busy")
	p := browser.Open(t, serve(t, f.console)+decisionsPath)
	p.Tolerate("status of 409")
	p.TabTo("a", "Discard…")
	p.Press(browser.Enter)
	p.Type("dialog input[name=reason]", "it's gone")
	p.Await("dialog code", `--reason 'it'\''s gone'`)
	p.Audit("dialog")
	f.show(healthy(8))
	refresh(p)
	p.Await("#nothing", "Nothing waits")
	expectTrue(t, p, `document.activeElement.value == "it's gone"`)
	p.Press(browser.Enter)
	p.Await("dialog #problem", "the ledger is busy")
	f.answer("ClusterService/DiscardConflict", &watershedv1.DiscardConflictResponse{})
	p.Press(browser.Enter)
	p.Await(".toast", "The write is discarded")
	if got := f.called("ClusterService/DiscardConflict"); len(got) != 2 || got[1].(*watershedv1.DiscardConflictRequest).Reason != "it's gone" {
		t.Errorf("discarded %v", got)
	}
}

func TestATileMovesToItsNewOwner(t *testing.T) {
	f, o := newFake(t), healthy(8)
	p := browser.Open(t, serve(t, f.console))
	// The harness asks for reduced motion, which turns the transition off.
	run(p, `const rule = [...document.styleSheets[0].cssRules].find(r => r.conditionText?.includes("motion"));
		rule.media.mediaText = "all"; document.body.getBoundingClientRect();
		window.moved = []; addEventListener("transitionrun", e => moved.push(e.target.id))`)
	o.Owners[3] = 2
	f.show(o)
	refresh(p)
	p.Until(`moved.join() == "wide-3"`)
}

func TestAPageSaysWhenItsNodeGoesAwayOrItsTokenEnds(t *testing.T) {
	f := newFake(t)
	f.require("first")
	var gone atomic.Bool
	p := browser.Open(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if gone.Load() {
			panic(http.ErrAbortHandler)
		}
		f.console.ServeHTTP(w, r)
	}))+nodesPath)
	p.Tolerate("net::ERR_")
	p.Type("[name=token]", "first")
	p.Press(browser.Enter)
	p.Await("#live", "Live")

	gone.Store(true)
	refresh(p)
	p.Await("#stale", "The node does not answer")
	p.Await("main", "us-east-1")
	gone.Store(false)
	p.Await("#live", "Live") // by the timer

	f.require("second")
	refresh(p)
	p.Await("#stale", "Your token has ended")
	p.Audit("token-ended")
	p.Click("#stale a", "Log in")
	p.Type("[name=token]", "second")
	p.Press(browser.Enter)
	p.Await("h1", "Nodes")
}

func TestAHiddenOrPausedTabAsksNothing(t *testing.T) {
	p := browser.Open(t, serve(t, newFake(t).console))
	p.Await("#live", "Live")
	// asks returns how many requests and timers a change starts at once. Without either, nothing can follow.
	asks := func(change string) int {
		return browser.Eval[int](p, `{ const real = [fetch, setTimeout]; let n = 0;
			window.fetch = window.setTimeout = () => (n++, new Promise(() => {}));
			`+change+`; [window.fetch, window.setTimeout] = real; n }`)
	}
	const hide = `Object.defineProperty(document, "hidden", {value: %v, configurable: true}); document.dispatchEvent(new Event("visibilitychange"))`
	const click = `document.getElementById("live").click()`
	if got := []int{asks(fmt.Sprintf(hide, true)), asks(fmt.Sprintf(hide, false)), asks(click), asks(click)}; !slices.Equal(got, []int{0, 1, 0, 1}) {
		t.Errorf("hidden, shown, paused and resumed, it asks %v times", got)
	}
}

func TestAnActionWorksWithoutTheScript(t *testing.T) {
	f := newFake(t)
	f.answer("ClusterService/DrainNode", &watershedv1.NodeResponse{})
	address := serve(t, f.console)
	p := browser.Open(t, address+loginPath)
	p.WithoutScripts()
	p.Go(address + nodesPath)
	p.Click("a", "Drain…")
	p.Await("main code", "watershed node drain us-east-0")
	p.Click("main button", "Drain")
	p.Await("#outcome", "us-east-0 is draining")
	if where := browser.Eval[string](p, "location.pathname"); !strings.HasSuffix(where, "/drain") {
		t.Errorf("the browser is at %s", where)
	}
}
