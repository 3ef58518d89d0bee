package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/migrate"
	"github.com/watershed-db/watershed/processor/plan"
)

// pinsAt is migratetest.PinsAt for the pins that these tests depend on. That package imports this one.
func pinsAt(format uint32) []Pinned {
	all := []Pinned{{"expression", 2}, {"nulls", 2}, {"table", 2}, {"table_deletes", 1}, {plan.FixedEpochPin, 1}}
	return lists.Filter(all, func(p Pinned) bool { return migrate.FormatOf(p.Name, p.Version) <= format })
}

func TestANewJobPinsOnlyWhatItsBeginningDecides(t *testing.T) {
	const (
		events  = "sources: [{topic: t, format: json, time: ts%s}], select: {n: n}"
		table   = "sources: [{topic: t, format: json, table: true, envelope: upsert, key: [k]}], select: {n: n}"
		appends = ", emit: {sinks: [{kafka: {topic: out}}]}"
	)
	plain := fmt.Sprintf(events, "")
	for body, want := range map[string]string{
		plain:                     "file",
		plain + appends:           "file fixed_epoch source_order",
		plain + ", scope: region": "file scope",
		plain + ", start: latest": "file start",
		fmt.Sprintf(events, ", startup: {offset: latest}"): "file start",
		table:                     "file keeps_deletes",
		table + ", retention: 1h": "file",
		"from: {topic: t, format: json}, select: {n: n}, to: {topic: out}": "file pipe",
	} {
		begun, err := LoadEither("j", []byte("{name: j, "+body+"}"))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(lists.SortedKeys(begun.Review.Pins), " "); got != want {
			t.Errorf("%s\npins %s, want %s", body, got, want)
		}
		loaded, err := Load("j", begun.File, PinsOf(begun))
		if err != nil || loaded.Stored != begun.Stored || loaded.Meaning() != begun.Meaning() || loaded.Last().Keys() != begun.Last().Keys() {
			t.Errorf("%s\nis another job with its pins: %v", body, err)
		}
	}
}

func TestAChangeInPlaceKeepsWhereRowsLieAndMayLoseTheFixedEpoch(t *testing.T) {
	file := func(options string) string {
		return "{name: j, sources: [{topic: t, format: json, time: ts}], select: {n: n}, emit: {sinks: [{kafka: {topic: out" + options + "}}]}}"
	}
	appends, rows := storedAt(t, file(""), nil), storedAt(t, file(", form: rows, from: owner"), nil)
	if changed := storedAt(t, string(rows.File), PinsOf(appends)); !changed.Last().BySource || HasPin(PinsOf(changed), plan.FixedEpochPin) {
		t.Errorf("appends that become rows of the owner have the pins %v", PinsOf(changed))
	}
	if changed := storedAt(t, string(appends.File), PinsOf(rows)); changed.Last().BySource || HasPin(PinsOf(changed), plan.FixedEpochPin) {
		t.Errorf("rows of the owner that become appends have the pins %v", PinsOf(changed))
	}
}
