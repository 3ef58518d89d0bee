package sqltype

import (
	"strings"
	"testing"
)

var notations = []string{
	"decimal(38,2)", "timestamp(3)", "timestamptz(3)", "array<array<date>>", "map<text, jsonb>", `row<sku text, "Unit \"Price\", net" double, at array<timestamp>>`,
}

func TestATypeIsReadAsItIsWritten(t *testing.T) {
	all := notations
	for name := range plainNotations {
		all = append(all, name)
	}
	for _, text := range all {
		if typ, ok := Parse(text); !ok || typ.Notation() != text {
			t.Errorf("%s is read as %s (%t)", text, typ.Notation(), ok)
		}
	}
}

func TestEveryKindHasANotation(t *testing.T) {
	for k := range Kind(len(kindNames)) {
		if back, _ := Parse(Of(k).Notation()); back != Of(k) && k != Unknown {
			t.Errorf("%s comes back as %s", k, back)
		}
	}
}

func TestAColumnHoldsAllDigitsOfItsExpression(t *testing.T) {
	for _, typ := range []Type{{Kind: Int, Total: true}, {Kind: Float, Wide: true}, {Kind: Decimal, Scale: 2, Unscaled: true}} {
		if got := typ.Notation(); got != "decimal" {
			t.Errorf("%+v is written as %s", typ, got)
		}
	}
}

func TestWhatIsNoTypeIsRefused(t *testing.T) {
	deep := strings.Repeat("array<", maxDepth+1) + "int" + strings.Repeat(">", maxDepth+1)
	for _, text := range []string{"", "varchar", "text(3)", "decimal(2,3)", "timestamp(9)", "array<int", "array<int, int>", "map<text>", "row<int>", "set<int>", "int int", deep} {
		if typ, ok := Parse(text); ok {
			t.Errorf("%.40q is read as %s", text, typ.Notation())
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range notations {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		typ, ok := Parse(text)
		if back, again := Parse(typ.Notation()); ok && (!again || back.Notation() != typ.Notation()) {
			t.Errorf("%q is written as %s, and then as %s", text, typ.Notation(), back.Notation())
		}
	})
}
