package record

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

var east = crdt.Source{Input: 1, Region: "east", Topic: "bids", Partition: 3}

func placed(input int, time, offset int64) []byte {
	return AppendPlace(AppendHead(nil, input, time), &east, offset)
}

// Stores and sinks hold names, so these never change.
func TestNamesKeepTheirText(t *testing.T) {
	for i, c := range []struct {
		name []byte
		want string
	}{
		{placed(0, 1709629200000, 12345), "0W0OtDqqQ0east.30o30u"},
		{AppendRank(AppendHash(AppendHead(nil, 1, -1), crdt.Int(7).AppendKey(nil)), 2), "1V~~~~~~~~rCBwPqLUL9OEnvtutzR3.2"},
		{AppendBundle(nil, crdt.Order{Time: 1709629200000, Source: &east, Offset: 12345}, 0), "1W0OtDqqG0east.30o300-"},
		{AppendOfWindow(nil, 0, 1000, crdt.Text("x").AppendKey(nil)), "lHP7TbQ9b1kwu6YtThDt"},
		{AppendOfPair(nil, placed(0, 5, 1), placed(1, 6, 2)), "0W00000005EAPasg0iJdiTD9XiiV0F"},
	} {
		if string(c.name) != c.want {
			t.Errorf("name %d is %s, want %s", i, c.name, c.want)
		}
	}
}

func TestKeysSortByUserKeyInputTimeOffsetAndRank(t *testing.T) {
	long, _ := crdt.ParseDecimal("1.00000000000000000001")
	var keys [][]byte
	for _, v := range []crdt.Value{crdt.Null(), crdt.Int(1), long, crdt.Text("\x05"), crdt.Text("\x05\x00")} {
		user := slices.Clip(v.AppendKey(nil))
		for _, input := range []int{0, 47, 48, 5000} {
			for _, time := range []int64{-62135596800000, -1, 0, 63, 64, 253402300799999} {
				keys = append(keys, AppendSeek(user, input, time))
				for _, offset := range []int64{0, 47, 48, 4095, 4096, math.MaxInt64} {
					for _, rank := range []int{0, 1, 100} {
						name := AppendRank(placed(input, time, offset), rank)
						key := AppendName(user, name)
						gotUser, gotName := Cut(key)
						if i, at := Head(gotName); !bytes.Equal(gotUser, user) || !bytes.Equal(gotName, name) || i != input || at != time {
							t.Fatalf("%q is cut into %q and %q, of input %d at %d", key, gotUser, gotName, i, at)
						}
						if want := crdt.Text(string(name)).AppendKey(user); !bytes.Equal(key, want) {
							t.Fatalf("the key is %q, and that of its values %q", key, want)
						}
						keys = append(keys, key)
					}
				}
			}
		}
		keys = append(keys, AppendEnd(user))
	}
	for i := 1; i < len(keys); i++ {
		if bytes.Compare(keys[i-1], keys[i]) >= 0 {
			t.Fatalf("%q does not come before %q", keys[i-1], keys[i])
		}
	}
}

func TestTheLongestNameFitsBehindTheLongestUserKey(t *testing.T) {
	s := crdt.Source{Region: crdt.RegionID(bytes.Repeat([]byte{'r'}, crdt.MaxRegion)), Partition: math.MaxInt32, Incarnation: math.MaxUint32}
	name := AppendPlace(AppendHead(nil, math.MaxUint16, 0), &s, math.MaxInt64)
	for range 8 { // each stage may explode
		name = AppendRank(name, math.MaxInt32)
	}
	if n := len(AppendName(nil, name)); n > maxSuffix {
		t.Errorf("it takes %d bytes", n)
	}
}

func TestABundleGivesItsRecordsWithTheNamesOfSlotsOfTheirOwn(t *testing.T) {
	orders := []crdt.Order{{Time: -1024, Offset: 8191}, {Time: -1000, Offset: 4096}, {Time: -1000, Offset: 4097}, {Time: -1, Offset: 5000}}
	values := [][]byte{{}, {0}, {0, 0xff, 0, 1}, []byte("text")}
	for _, rank := range []int{0, 50} {
		cell, name := crdt.NewCell(JoinSchema()), AppendBundle(nil, crdt.Order{Time: -5, Source: &east, Offset: 4100}, rank)
		for i, at := range slices.Backward(orders) {
			at.Source = &east
			member, _ := AppendMember(nil, at, values[i])
			cell.Add(BundleColumn, member, at)
			if other := AppendBundle(nil, at, rank); !bytes.Equal(other, name) {
				t.Errorf("record %d is in the bundle %s, and not in %s", i, other, name)
			}
		}
		var read Cell
		var b Bundle
		if err := read.Read(cell.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
		b.Reset(name, read.Members)
		for i, at := range orders {
			want := AppendRank(placed(1, at.Time, at.Offset), rank)
			if !b.Next() || b.Time != at.Time || !bytes.Equal(b.AppendName(nil), want) || !bytes.Equal(b.AppendValues(nil), values[i]) {
				t.Errorf("record %d is %s at %d with %q, want %s", i, b.AppendName(nil), b.Time, b.AppendValues(nil), want)
			}
		}
		if b.Next() || b.Err() != nil {
			t.Errorf("it does not end there: %v", b.Err())
		}
		for size := range read.Members {
			for b.Reset(name, read.Members[:size]); b.Next(); {
			}
			if !errors.Is(b.Err(), crdt.ErrEncoding) {
				t.Errorf("cut at %d bytes: %v", size, b.Err())
			}
		}
	}
}

func TestACellHasTheBytesOfFirstOfARow(t *testing.T) {
	for _, values := range [][]crdt.Value{nil, {crdt.Null(), crdt.Int(-3), crdt.Text("é"), crdt.ListOf(crdt.Float(1.5)), crdt.DecimalOf(30, 2)}} {
		for _, schema := range []*crdt.Schema{Schema(false), Schema(true), JoinSchema()} {
			at := crdt.Order{Time: -1234567, Source: &east, Offset: 99}
			slow := crdt.NewCell(schema)
			slow.Touch(at.Time)
			slow.Touch(at.Time)
			slow.Add(0, crdt.ListOf(values...), at)
			c := Cell{Copies: 2, Values: crdt.AppendValues([]byte{}, values...), Time: at.Time, Offset: at.Offset, Source: crdt.AppendSource(nil, east)}
			encoded := c.AppendTo(nil, schema)
			if want := slow.AppendTo(nil); !bytes.Equal(encoded, want) {
				t.Fatalf("got %x, want %x", encoded, want)
			}
			var read Cell
			if err := read.Read(encoded); err != nil || !reflect.DeepEqual(read, c) {
				t.Errorf("it is read as %+v: %v", read, err)
			}
			if order, err := new(Sources).Order(&read); err != nil || order.Compare(at) != 0 {
				t.Errorf("its order is %+v: %v", order, err)
			}
			if err := read.Read(crdt.NewCell(schema).AppendTo(nil)); !errors.Is(err, crdt.ErrEncoding) {
				t.Errorf("an empty cell: %v", err)
			}
		}
	}
}
