package console

import (
	"fmt"
	"hash/crc32"
	"strconv"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const eventsPath = Prefix + "events"

type eventKind struct{ Kind, Label string }

var eventKinds = []eventKind{
	{"", "All"}, {"call", "Commands"}, {"owner", "Owners"}, {"leader", "Leaders"}, {"node", "Nodes"}, {"link", "Links"}, {"job", "Jobs"},
	{"table", "Tables"},
}

type eventsPage struct {
	Kind, Job string // the filters
	Kinds     []eventKind
	Rows      []eventRow
	Unknown   []string
	Earlier   string // the next page, if there is one
}

type eventRow struct {
	*watershedv1.Event
	ID string // keeps a selection on its event while newer ones arrive
}

func newEventRow(e *watershedv1.Event) eventRow {
	return eventRow{e, fmt.Sprintf("event-%d-%x", e.TimeMs, crc32.ChecksumIEEE([]byte(e.Region+e.Node+e.Text)))}
}

func loadEvents(v *visit) (view, error) {
	p := eventsPage{Kind: v.FormValue("kind"), Job: v.FormValue("job"), Kinds: eventKinds}
	in := &watershedv1.EventsRequest{Job: p.Job}
	if p.Kind != "" {
		in.Kinds = []string{p.Kind}
	}
	if before := v.FormValue("before"); before != "" {
		ms, err := strconv.ParseInt(before, 10, 64)
		if err != nil {
			return view{}, status.Errorf(codes.InvalidArgument, "The parameter `before` is %.30q, and must be a Unix time in milliseconds.", before)
		}
		in.BeforeMs = ms
	}
	out, err := watershedv1.NewOverviewServiceClient(v.api).Events(v.ctx, in)
	if err != nil {
		return view{}, err
	}
	p.Rows, p.Unknown = lists.Map(out.Events, newEventRow), out.Unknown
	if out.More && len(out.Events) > 0 {
		p.Earlier = link(eventsPath, "kind", p.Kind, "job", p.Job, "before", out.Events[len(out.Events)-1].TimeMs)
	}
	return view{Title: "Events", Lead: "What has changed, and who asked for it. A node forgets its events when it restarts.", Data: p}, nil
}
