package apivalue

import (
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAValueComesBackExactly(t *testing.T) {
	wide, _ := crdt.ParseDecimal("-123456789012345678901234567890.123456789")
	for _, v := range []crdt.Value{
		crdt.Null(), crdt.Bool(false), crdt.Int(math.MinInt64), crdt.Float(0.1), crdt.Text(""), crdt.Big("18446744073709551616"),
		crdt.DecimalOf(0, 2), crdt.DecimalOf(30, 2), wide, crdt.ListOf(),
		crdt.ListOf(crdt.ListOf(crdt.Text("a"), wide), crdt.ListOf(), crdt.Null(), crdt.Text("[]")),
	} {
		b, err := proto.Marshal(Of(v))
		var m watershedv1.Value
		if err != nil || proto.Unmarshal(b, &m) != nil {
			t.Fatal(err)
		}
		if got, err := Read(&m); err != nil || got != v {
			t.Errorf("%s came back as %s, %v", v.AppendJSON(nil), got.AppendJSON(nil), err)
		}
	}
}

func TestAProgramThatKnowsOnlyKindSeesAFloatOrJSON(t *testing.T) {
	d := crdt.DecimalOf(30, 2)
	if got := Of(d).GetFloat(); got != 0.3 {
		t.Errorf("the decimal is %v", got)
	}
	if got := Of(crdt.ListOf(crdt.ListOf(crdt.Text("a"), d))).GetText(); got != `[["a",0.30]]` {
		t.Errorf("the list is %s", got)
	}
}

func TestAnImpossibleValueIsRefused(t *testing.T) {
	for _, m := range []*watershedv1.Value{
		{Decimal: "1,5"}, {Decimal: strings.Repeat("9", 81)}, {Kind: &watershedv1.Value_Float{Float: math.NaN()}},
		{Kind: &watershedv1.Value_Big{Big: "1}"}}, {List: &watershedv1.List{Items: []*watershedv1.Value{{Decimal: "x"}}}},
		{List: &watershedv1.List{Items: []*watershedv1.Value{Of(crdt.Big("18446744073709551616"))}}},
	} {
		if _, err := Read(m); err == nil {
			t.Errorf("%v was accepted", m)
		}
	}
}
