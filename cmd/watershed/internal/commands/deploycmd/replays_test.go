package deploycmd

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// shownJobs has the warnings of jobs. Its pipes can't be listed.
type shownJobs map[string][]string

func (shownJobs) ListJobs(context.Context) ([]*watershedv1.Job, error) {
	return []*watershedv1.Job{{Name: "clicks"}, {Name: "wallets"}}, nil
}

func (s shownJobs) ShowJob(_ context.Context, name string) (*watershedv1.ShowJobResponse, error) {
	return &watershedv1.ShowJobResponse{Job: &watershedv1.Job{Warnings: s[name]}}, nil
}

func (shownJobs) ListPipes(context.Context) ([]*watershedv1.Job, error) {
	return nil, errors.New("denied")
}

func (shownJobs) ShowPipe(context.Context, string) (*watershedv1.Job, error) { return nil, nil }

func TestAnUpgradeNamesTheReplayOfAJobThatMayHaveWrongRows(t *testing.T) {
	wallets, err := job.Load("wallets", []byte(`{name: wallets, consistent: true, transactions: ends, sources: [{stage: t}], select: {n: n},
		stages: {t: {select: {n: n}, sources: [{topic: t, table: true, format: json, envelope: debezium, time: $timestamp, key: [id]}]}}}`),
		migratetest.PinsAt(format.Previous))
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	cmd := &cobra.Command{}
	cmd.SetErr(&said)
	adviseReplays(t.Context(), cmd, shownJobs{"clicks": {"it is paused"}, "wallets": retired.Warnings(wallets)})
	lines := strings.Split(strings.TrimSpace(said.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], "`watershed job replay wallets --switch --at earliest`") || !strings.HasSuffix(lines[1], "denied") {
		t.Errorf("it says %q", lines)
	}
}
