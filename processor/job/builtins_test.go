package job

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/expr"
)

// Builds of these formats are out. A row that is added with one of their numbers would be pinned where some node lacks it.
func TestReleasedFormatsKeepTheirVersions(t *testing.T) {
	brought := []string{
		1: "aggregate.avg/1 aggregate.count/1 aggregate.count()/1 aggregate.distinct/1 aggregate.first/1 aggregate.last/1 aggregate.max/1 " +
			"aggregate.min/1 aggregate.stddev/1 aggregate.sum/1 expression/1 format.csv/1 format.json/1 function.abs/1 function.ceil/1 " +
			"function.coalesce/1 function.float/1 function.floor/1 function.geohash/1 function.int/1 function.len/1 function.lower/1 " +
			"function.max/1 function.min/1 function.round/1 function.string/1 function.trim/1 function.upper/1 time/1",
		2: "aggregate.max/2 aggregate.min/2 expression/2 format.csv/2 time/2 zones/1",
		3: "max_past/1",
		4: "process/1",
		5: "envelope/1 explode/1 fold/1 format.avro/1 format.protobuf/1 pipe/1 record/1 sink.files/1 sink.filtered/1 sink.global/1 " +
			"sink.kafka.format/1 sink.postgres/1 sink.session/1 sink.webhook/1 window/1",
		6: "",
		7: "connect/1 envelope/2 explode/2 fold/2 format.avro/2 format.protobuf/2 row_order/1 sink.kafka.partition_by/1 syntax.aliases/1 syntax.lists/1",
	}
	for format := uint32(1); int(format) < len(brought); format++ {
		if got := broughtBy(format); got != brought[format] {
			t.Errorf("format %d brings\n%s, want\n%s", format, got, brought[format])
		}
	}
	checksums := map[uint32]uint32{
		8: 0x78cefd8d, 9: 0xa501942e, 10: 0xf81df37f, 11: 0x00000000, 12: 0x004a463c, 13: 0xea076902,
		14: 0x1ef46258, 15: 0x00000000, 16: 0xba033503, 17: 0x1ab21b20, 18: 0xde26adec,
	}
	for format, want := range checksums {
		if got := crc32.ChecksumIEEE([]byte(broughtBy(format))); got != want {
			t.Errorf("format %d has the checksum %#08x, want %#08x. It now brings\n%s", format, got, want, broughtBy(format))
		}
	}
}

func broughtBy(format uint32) string {
	var versions []string
	for _, p := range BuiltinsAt(format) {
		if p.Format() == format {
			versions = append(versions, fmt.Sprintf("%s/%d", p.Name, p.Version))
		}
	}
	return strings.Join(versions, " ")
}

func TestEveryBuiltinHasARow(t *testing.T) {
	var names []string
	for _, name := range expr.Functions {
		names = append(names, "function."+name)
	}
	for op := crdt.OpRecords; !strings.HasPrefix(op.String(), "op("); op++ {
		names = append(names, op.Spec().Pin())
	}
	for _, name := range formatNames[1:] {
		names = append(names, "format."+name)
	}
	for _, name := range names {
		if !newestVersions.has(name) {
			t.Errorf("%s has no row in builtins", name)
		}
	}
	if got := newestVersions.of("zones"); got != zone.Version {
		t.Errorf("the newest row of zones has version %d, the database %d", got, zone.Version)
	}
}

func TestVersionsRiseWithFormats(t *testing.T) {
	last := map[string]Pinned{}
	for _, b := range builtins {
		before, known := last[b.name]
		if b.version != before.Version+1 || known && b.format <= before.Format() {
			t.Errorf("%+v follows %+v", b, before)
		}
		last[b.name] = Pinned{b.name, b.version}
	}
	if f := (Pinned{"function.new", 1}).Format(); f != UnknownFormat {
		t.Errorf("a function without a row is of format %d", f)
	}
}

// A deployment whose format lacks a built-in must not get a job that uses it.
func TestABuiltinOfALaterFormatIsRefused(t *testing.T) {
	for name, aggregate := range map[string]string{"function.abs": "sum(abs(x))", "aggregate.stddev": "stddev(x)"} {
		file := []byte("{name: a, window: {tumbling: 1m}, sources: [{topic: t, format: json, time: at, key: [k], aggregates: {a: '" + aggregate + "'}}]}")
		for _, has := range []bool{true, false} {
			v := maps.Clone(newestVersions)
			if !has {
				delete(v, name)
			}
			j, err := parseAs("job.yaml", file, v, "job", jobMembers, (*parser).jobAlone)
			if (err == nil) != has || has && !slices.Contains(j.Builtins(), Pinned{name, 1}) {
				t.Errorf("the versions have %s: %t, and parsing gives %v", name, has, err)
			}
		}
	}
}
