package job

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestRunningJobsKeepTheirRulesOfTimeAndAreTold(t *testing.T) {
	for _, c := range []struct {
		file, warning string
		corrected     func(*plan.Plan) bool
	}{
		{`sources: [{topic: t, format: json, time: ts}], select: {n: n}`, "may expire", (*plan.Plan).NeverExpires},
		{`sources: [{topic: t, format: json, time: $timestamp, aggregates: {n: last(n)}}], window: {global: true}`, "producers' clocks",
			func(p *plan.Plan) bool { return p.Sources()[0].ProcessingTime }},
		{`sources: [{as: e, topic: e, format: json, time: ts, key: [k]}, {as: t, topic: t, format: json, table: true, envelope: upsert, key: [k]}],
			join: {lookup: t}, select: {n: t.n}`, "closes windows early", (*plan.Plan).CapsWatermark},
	} {
		for _, inForce := range []uint32{format.Lossless - 1, format.Lossless} {
			p, err := Load("j", []byte("{name: j, "+c.file+"}"), BuiltinsAt(inForce))
			if err == nil {
				p, err = Load("j", p.File, BuiltinsOf(p))
			}
			if err != nil {
				t.Fatal(err)
			}
			told := strings.Contains(strings.Join(p.Review.Corrections, ""), c.warning)
			if want := inForce == format.Lossless; c.corrected(p) != want || told == want {
				t.Errorf("%s in format %d: corrected is %t, with the warnings %q", c.file, inForce, c.corrected(p), p.Review.Corrections)
			}
		}
	}
}

func TestStartupAndProcessingTimeAreRejectedWhereTheyCannotHold(t *testing.T) {
	for source, want := range map[string]string{
		"processing_time: true":                   "has an event time",
		"startup: {offset: 7}":                    "startup.offset",
		"startup: {offset: latest, timestamp: 7}": "a startup with a timestamp",
		"startup: {offset: latest}, table: true, envelope: upsert, key: [k]": "from its first record",
	} {
		_, err := Parse("j", []byte("{name: j, select: {n: n}, sources: [{topic: t, format: json, time: ts, "+source+"}]}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
}
