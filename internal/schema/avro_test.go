package schema

import "testing"

func fieldOfAvro(t *testing.T, field string) Field {
	t.Helper()
	s, err := Parse(Avro, []File{{Name: "r.avsc", Text: `{"type":"record","name":"R","fields":[` + field + `]}`}})
	if err != nil {
		t.Fatal(err)
	}
	return s.Types[0].Fields[0]
}

func TestALogicalTypeCountsOnlyWithinItsType(t *testing.T) {
	for field, want := range map[string]Logical{
		`{"name":"a","type":{"type":"long","logicalType":"timestamp-millis"}}`: TimestampMillis,
		`{"name":"a","type":"long","logicalType":"timestamp-millis"}`:          "",
	} {
		if got := fieldOfAvro(t, field).Type.Logical; got != want {
			t.Errorf("%s has the logical type %q, want %q", field, got, want)
		}
	}
}

func TestTheDefaultOfAUnionTakesTheFirstBranchThatFits(t *testing.T) {
	f := fieldOfAvro(t, `{"name":"k","default":{"a":1},
		"type":["null",{"type":"map","values":"long"},{"type":"record","name":"S","fields":[{"name":"a","type":"long"}]}]}`)
	if got, err := f.Default(); err != nil || string(got) != "\x02\x02\x02a\x02\x00" {
		t.Errorf("got %x, %v; want the map", got, err)
	}
}
