package region

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// quotingSink refuses rows with an error that quotes one, as a trigger in PostgreSQL may. Its trial passes unless it is missing.
type quotingSink struct {
	frozenSink
	missing bool
}

func (s quotingSink) Open(context.Context, emit.Spec) (emit.Outlet, error) { return s, nil }

func (quotingSink) Write(_ context.Context, rows []rows.Row) error {
	if len(rows) == 0 {
		return nil
	}
	return fmt.Errorf("ERROR: card %s is blocked (SQLSTATE P0001)", rows[0].KeyValues[0].Text())
}

func (s quotingSink) Try(context.Context, emit.Spec) error {
	if s.missing {
		return errors.New("the topic is missing")
	}
	return nil
}

const sinkOfPayroll = "emit: {from: owner, sinks: [{kafka: {topic: payroll.out}}]}\n"

func TestOnlyReadersOfTheTopicsGetTheValuesInASinksError(t *testing.T) {
	t.Parallel()
	d := newTenants(t, func(o *Options) { o.Parts.Sinks = quotingSink{} }, "a")
	c := d.regions[0]
	id := c.apply(0, jobOf("payroll")+sinkOfPayroll).Job.Generation
	c.feed(id, 1).send(0, 1500, "later")
	first := c.feed(id, 0)
	first.send(0, 500, "payroll-secret") // the shard has this already
	first.send(0, 1500, "later")

	const value, cause = "payroll-secret", "SQLSTATE"
	for method, in := range map[string]proto.Message{
		watershedv1.JobService_Show_FullMethodName: &watershedv1.ShowJobRequest{Name: "payroll"},
		overviewMethod: &watershedv1.OverviewRequest{},
	} {
		d.await("payroll", method, in, value)
		for _, team := range []string{"boards", "oncall"} {
			d.await(team, method, in, cause)
			if said, _ := d.call(team, method, in); strings.Contains(said, value) {
				t.Errorf("%s calls %s: %s", team, method, said)
			}
		}
	}
	monitor := d.token("scraper", secure.Monitor)
	for folder, seesValue := range map[string]bool{d.folders["admins"]: true, d.folders["oncall"]: false, monitor: false} {
		until(t, "/readyz to say why rows wait", func(context.Context) error {
			said := c.curl(0).with(bearer, folder).send("GET /readyz", "")
			if !strings.Contains(said, cause) || strings.Contains(said, value) != seesValue {
				return fmt.Errorf("%s gets %s", folder, said)
			}
			return nil
		})
	}
}

func TestAReaderOfResultsGetsPointsWithoutTheHashesOfRecords(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	c := d.regions[0]
	feed := c.feed(c.apply(0, jobOf("payroll")).Job.Generation, 1)
	selection := &watershedv1.Selection{Job: "payroll", Key: []*watershedv1.KeyFilter{{Name: "k", Value: textOf("payroll-secret")}}}
	for team, seesHashes := range map[string]bool{"payroll": true, "boards": false} {
		state := watershedv1.NewStateServiceClient(d.conns[team])
		got, err := state.Get(t.Context(), &watershedv1.GetRequest{Selection: selection})
		d.must(err)
		scanned, _ := d.call(team, watershedv1.StateService_Scan_FullMethodName, &watershedv1.ScanRequest{Selection: selection})
		said := []string{got.String(), scanned}

		ctx, cancel := context.WithTimeout(t.Context(), patience)
		watch, err := state.Watch(ctx, &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "payroll"}}) // such watchers share messages
		d.must(err)
		_, err = watch.Recv()
		d.must(err)
		feed.send(0, 500, "payroll-secret")
		changed, err := watch.Recv()
		d.must(err)
		cancel()

		for _, text := range append(said, changed.String()) {
			if !strings.Contains(text, "payroll-secret") || !strings.Contains(text, "offset") || strings.Contains(text, "chain") != seesHashes {
				t.Errorf("%s gets %s", team, text)
			}
		}
	}
}

func TestOnCallPausesTheJobThatBlocksAFlip(t *testing.T) {
	t.Parallel()
	d := newTenants(t, func(o *Options) { o.Parts.Sinks = quotingSink{missing: o.Config.Region == "b"} }, "a", "b")
	d.regions[0].apply(0, jobOf("payroll")+sinkOfPayroll)
	awaitBlocked := func(want bool) {
		until(t, "the flip's check to change", func(ctx context.Context) error {
			ready, err := watershedv1.NewOverviewServiceClient(d.conns["oncall"]).Readiness(ctx, &watershedv1.ReadinessRequest{})
			if blocked := len(client.FlipObstacles(ready, "b")) > 0; blocked != want || !strings.Contains(ready.String(), "the topic is missing") {
				return fmt.Errorf("%v: %w", ready, err)
			}
			return nil
		})
	}
	awaitBlocked(true)
	d.await("oncall", watershedv1.LifecycleService_SetRate_FullMethodName, &watershedv1.SetRateRequest{Name: "payroll", Rate: new(int64)}, "paused")
	awaitBlocked(false)
}
