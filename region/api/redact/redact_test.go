package redact

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// In these responses CARD stands where a record may be quoted, LITERAL where the file may, and LOG where a source says why it waits.
var responses = map[string]proto.Message{
	`job {name: "pay" file: "LITERAL" sql: "LITERAL" columns {key: "LITERAL"} types {key: "LITERAL" value: "LITERAL"} dates: "LITERAL" documents: "LITERAL"
		warnings: ["CARD", "pay: CARD", "LITERAL"] doubts: "pay: CARD" warning_parts: [{status: "pay: " records: "CARD"}, {file: "LITERAL"}]
		left_out {reason: "CARD"} stalls: [{kind: "stage" cause: "CARD"}, {kind: "source" cause: "LOG"}] repairs {detail: "CARD" examples: "CARD"}
		sources {waits: "LOG" point {last: "CARD" chain: "CARD"}}}
	shards {points {last: "CARD"} segments {state {points {last: "CARD"}}} fold {last_refusal: "CARD" warning: "CARD"}}`: &watershedv1.ShowJobResponse{},
	`job {name: "pay" holder {why: "LOG"} text: "CARD"} waits {error: "CARD"} stalls {kind: "rows" cause: "CARD"}`: &reportv1.JobStatus{},
	`report {differences {generation: "pay" key: "CARD" values {value: "CARD"}} gaps {reason: "CARD"}}`:            &watershedv1.AuditResponse{},
	`sinks {sink: "pay" detail: "CARD" examples: ["CARD", "CARD"]}`:                                                &watershedv1.RepairResponse{},
	`generation: "pay" warnings: "LITERAL" changes: "LITERAL" updates: "LITERAL"`:                                  &watershedv1.ReplayResponse{},
	`generation: "pay" warnings: "LITERAL` + quoteBegins + `CARD"`:                                                 &watershedv1.ReplayResponse{},
	`warnings: "the sink pay` + quoteBegins + `CARD"`:                                                              &watershedv1.SwitchResponse{},
}

func TestEachLevelSeesItsPartOfAResponse(t *testing.T) {
	for text, response := range responses {
		if err := prototext.Unmarshal([]byte(text), response); err != nil {
			t.Fatal(err)
		}
		before := proto.Clone(response)
		for c, sees := range map[Clearance]string{
			{Level: Status}:                  "pay",
			{Level: Status, OnlyLogs: true}:  "pay LOG",
			{Level: Results}:                 "pay LITERAL",
			{Level: Results, OnlyLogs: true}: "pay LITERAL LOG",
			{Level: Records}:                 "pay LITERAL LOG CARD",
		} {
			got := prototext.Format(Message(c, response))
			for _, word := range []string{"pay", "LITERAL", "LOG", "CARD"} {
				if want := strings.Contains(sees, word) && strings.Contains(text, word); strings.Contains(got, word) != want {
					t.Errorf("%+v sees %s: %t, in %s", c, word, !want, got)
				}
			}
		}
		if !proto.Equal(response, before) {
			t.Errorf("the response of other callers has changed: %v", response)
		}
	}
}

func TestFieldsOfANewerBuildAreWithheld(t *testing.T) {
	j := &watershedv1.Job{}
	j.ProtoReflect().SetUnknown([]byte("\xfa\x07\x04CARD"))
	if got := Message(Clearance{Level: Results}, j); proto.Size(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestOnlyKnownPhrasesAreKeptOfAnError(t *testing.T) {
	const note = "details withheld: they need the role reader on the job and on its topics"
	for text, want := range map[string]string{
		"":                                  "",
		"its log has more, up to offset 12": "its log has more, up to offset 12",
		`amount: "4111" is no number`:       note,
		"sink postgres: ERROR: card 4111 is blocked (SQLSTATE P0001)":       "SQLSTATE P0001 (" + note + ")",
		"the target in eu-west: dial tcp 10.0.0.1:9092: connection refused": "the target in eu-west: connection refused (" + note + ")",
		"its function has not answered: KeyError: 'it is paused 4111'":      "its function has not answered: it is paused (" + note + ")",
	} {
		if got := Text(text, Records); got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

func TestTheRemedyForAnUnprovedStateIsKept(t *testing.T) {
	const remedy = "run: watershed region resync eu-west"
	got := Text("job pay: record 4111: records are gone; if that is so, "+remedy, Records)
	if !strings.HasPrefix(got, "records are gone: "+remedy+" (details withheld") {
		t.Errorf("got %q", got)
	}
}

func TestTheListsNameFieldsThatExist(t *testing.T) {
	for message, fields := range visible {
		found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("watershed.v1").Append(message))
		if err != nil {
			found, err = protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("watershed.report.v1").Append(message))
		}
		for _, field := range fields {
			if err != nil || found.(protoreflect.MessageDescriptor).Fields().ByName(field) == nil {
				t.Errorf("there is no field %s.%s", message, field)
			}
		}
	}
}
