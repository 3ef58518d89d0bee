package console

import (
	"net/url"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/jepsen/browser"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestADraftIsNeverLost(t *testing.T) {
	a := newJobAPI(t)
	a.rows, a.row = 1, func(int) *watershedv1.Row { return fareRow(1, "Bern", crdt.Int(7)) }
	address := serve(t, a.console)
	p := browser.Open(t, address+sqlPath)
	has := func(text string) { p.Until(`document.getElementById("text")?.value == "` + text + `"`) }

	p.Type("#text", "SELECT city FROM fares")
	p.Click("button", "Run")
	p.Await("#result", "Bern")
	p.Click("nav a", "Jobs")
	p.Await("h1", "Jobs")
	run(p, "history.back()")
	has("SELECT city FROM fares")

	p.Type("#text", "SELECT n FROM fares")
	run(p, `window.confirm = () => { window.asked = true; return false }; document.querySelector("#relations a[data-fills]").click()`)
	p.Until("window.asked")
	has("SELECT n FROM fares")

	p.Go(address + jobsPath)
	p.Click("nav a", "SQL")
	has("SELECT n FROM fares")
}

func TestTheSecondClickOfADoubleClickHitsNothingBehindADialog(t *testing.T) {
	f := newFake(t)
	f.show(troubled(8))
	f.answer("ClusterService/DiscardConflict", &watershedv1.DiscardConflictResponse{})
	p := browser.Open(t, serve(t, f.console)+decisionsPath)
	p.Click("a", "Discard…")
	p.Type("dialog input[name=reason]", "gone")
	followed := browser.Eval[bool](p, `document.querySelector("dialog form").requestSubmit();
		document.querySelector("nav a").dispatchEvent(new MouseEvent("click", {detail: 2, bubbles: true, cancelable: true}))`)
	if followed {
		t.Fatal("the second click has followed a link")
	}
	p.Await(".toast", "The write is discarded")
}

func TestABlockedViewIsNotGreen(t *testing.T) {
	a := newJobAPI(t)
	a.answer("OverviewService/Overview", &watershedv1.OverviewResponse{Jobs: []*watershedv1.JobOverview{
		{Name: "fares", State: "running", Level: fine, Text: "It has no windows."},
	}})
	a.job.Sources = append(a.job.Sources, rideSource(0, 5_000_000, 900, 0, 0, 0, 0))
	a.job.Cut = &watershedv1.Cut{TimeMs: 5_000_000, WaitMs: 120_000, Holder: a.job.Sources[0].GetPoint()}
	p := browser.Open(t, serve(t, a.console)+jobsPath+"/fares")
	p.Await("#notices > .warning:first-child", "2m0s of newer records wait for east/rides/0")
	expectTrue(t, p, `!document.querySelector("#notices .fine")`)
}

func TestANarrowWindowShowsAnErrorsMarkAndTheNode(t *testing.T) {
	p := browser.Open(t, serve(t, newJobAPI(t).console)+sqlPath)
	p.Width(browser.Narrow)
	p.Type("#text", "SELECT "+strings.Repeat("1 + ", 20)+"oops")
	p.Click("button", "Run")
	p.Await("mark", "oops")
	p.Until(`document.querySelector("mark").getBoundingClientRect().right < innerWidth`)
	p.Await(".place .quiet", "east-1")
}

func TestAnErrorInStoredSQLIsMarkedOnTheEditorsLine(t *testing.T) {
	source, view, _ := strings.Cut(strings.Replace(examples["sql"], "sum(price)", "sum(pric)", 1), "\n\n")
	stored := "-- watershed import: line 1 of sources.sql\n" + source + "\n-- watershed file: line 1 of takings.sql\n" + view
	if m := newJobAPI(t).page(sqlPath, "text", stored).says("Line 8, column 55:"); !strings.Contains(m.html, "sum(<mark>pric</mark>)") {
		t.Errorf("the page marks another place: %s", m.text("main"))
	}
}

func TestSavingGivesTheRowsOfTheTextThatWasRun(t *testing.T) {
	a := newJobAPI(t)
	a.rows, a.row = 1, func(int) *watershedv1.Row { return fareRow(1, "Bern", crdt.Int(7)) }
	const ran = "SELECT city FROM fares"
	if m := a.page(sqlPath, "text", ran); !strings.Contains(m.html, `name="save" value="`+ran+`"`) {
		t.Errorf("the button lacks the text: %s", m.html)
	}
	if got := a.post(sqlPath, url.Values{"text": {"SELECT n FROM fares"}, "save": {ran}}); got.html != "city\nBern\n" {
		t.Errorf("the file has %q", got.html)
	}
}

func TestAChangeThatApplyWouldRefuseIsNotCalledValid(t *testing.T) {
	a := newJobAPI(t)
	a.answer("JobService/Validate", &watershedv1.ValidateJobResponse{Findings: &watershedv1.Findings{Refusal: "this change affects its results"}})
	a.page(sqlPath, "text", examples["sql"]).says("This change affects its results").lacks("Valid", "Apply ")
}

func TestADateIsShownWithoutATime(t *testing.T) {
	a := newJobAPI(t)
	a.job.Dates = []string{"city"}
	a.rows, a.row = 1, func(int) *watershedv1.Row { return fareRow(100, "2026-03-01"+midnight, crdt.Int(7)) }
	if m := a.get(jobsPath + "/fares"); !strings.Contains(m.html, `key.city=2026-03-01#rows">2026-03-01<`) {
		t.Errorf("the page has %s", m.html)
	}
}
