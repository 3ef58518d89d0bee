// Package apivalue converts values and the types of columns to and from the messages of the public API.
package apivalue

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// bigDigits bounds the digits of an integer beyond 64 bits.
const bigDigits = 4096

// Of returns a value as a message. A decimal is also its nearest float, and a list its JSON, so that a program that knows neither
// does not take them for null.
func Of(v crdt.Value) *watershedv1.Value {
	out := item(v)
	if v.Kind() == crdt.KindList {
		out.Kind = &watershedv1.Value_Text{Text: string(v.AppendJSON(nil))}
	}
	return out
}

// item is Of without the JSON of a list, which the outermost list holds already.
func item(v crdt.Value) *watershedv1.Value {
	switch v.Kind() {
	case crdt.KindNull:
		return &watershedv1.Value{}
	case crdt.KindBool:
		return &watershedv1.Value{Kind: &watershedv1.Value_Bool{Bool: v.Bool()}}
	case crdt.KindInt:
		return &watershedv1.Value{Kind: &watershedv1.Value_Int{Int: v.Int()}}
	case crdt.KindFloat:
		return &watershedv1.Value{Kind: &watershedv1.Value_Float{Float: v.Float()}}
	case crdt.KindBig:
		return &watershedv1.Value{Kind: &watershedv1.Value_Big{Big: v.Text()}}
	case crdt.KindDecimal:
		digits := string(v.AppendJSON(nil))
		nearest, _ := strconv.ParseFloat(digits, 64) // every decimal is within the range of floats
		return &watershedv1.Value{Kind: &watershedv1.Value_Float{Float: nearest}, Decimal: digits}
	case crdt.KindList:
		list := &watershedv1.List{Object: v.IsObject()}
		for x := range v.Items() {
			list.Items = append(list.Items, item(x))
		}
		return &watershedv1.Value{List: list}
	default:
		return &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: v.Text()}}
	}
}

// Read returns the value that a message holds. It fails if there can be no such value.
func Read(v *watershedv1.Value) (crdt.Value, error) {
	if v.GetList() != nil {
		return readList(v.GetList())
	}
	if digits := v.GetDecimal(); digits != "" {
		d, ok := crdt.ParseDecimal(digits)
		if !ok {
			return crdt.Null(), fmt.Errorf("%.20q is not a decimal of at most %d digits", digits, crdt.MaxDecimalDigits)
		}
		return d, nil
	}
	switch k := v.GetKind().(type) {
	case *watershedv1.Value_Bool:
		return crdt.Bool(k.Bool), nil
	case *watershedv1.Value_Int:
		return crdt.Int(k.Int), nil
	case *watershedv1.Value_Float:
		if math.IsNaN(k.Float) || math.IsInf(k.Float, 0) {
			return crdt.Null(), fmt.Errorf("the float %v is not a valid value: want a finite number", k.Float)
		}
		return crdt.Float(k.Float), nil
	case *watershedv1.Value_Text:
		return crdt.Text(k.Text), nil
	case *watershedv1.Value_Big:
		if !isInteger(k.Big) {
			return crdt.Null(), fmt.Errorf("%.20q is not an integer", k.Big)
		}
		return crdt.Big(k.Big), nil
	}
	return crdt.Null(), nil
}

func readList(list *watershedv1.List) (crdt.Value, error) {
	items := make([]crdt.Value, len(list.GetItems()))
	for i, x := range list.GetItems() {
		v, err := Read(x)
		if err != nil {
			return crdt.Null(), err
		}
		if v.Kind() == crdt.KindBig {
			return crdt.Null(), fmt.Errorf("the list item %.20s is an integer beyond 64 bits, which a list can't hold: send it as text", v.Text())
		}
		if list.GetObject() && i%2 == 0 && (v.Kind() != crdt.KindText || i == len(items)-1) {
			return crdt.Null(), errors.New("invalid object value: its `items` must be pairs of a field name (text) and a value; correct the program that sent it")
		}
		items[i] = v
	}
	if list.GetObject() {
		return crdt.ObjectOf(items...), nil
	}
	return crdt.ListOf(items...), nil
}

func isInteger(s string) bool {
	s = strings.TrimPrefix(s, "-")
	return s != "" && s[0] != '0' && len(s) <= bigDigits && strings.Trim(s, "0123456789") == ""
}

var kinds = [...]watershedv1.ColumnType_Kind{
	plan.RowAny:     watershedv1.ColumnType_KIND_ANY,
	plan.RowBool:    watershedv1.ColumnType_KIND_BOOL,
	plan.RowInt:     watershedv1.ColumnType_KIND_INT,
	plan.RowFloat:   watershedv1.ColumnType_KIND_FLOAT,
	plan.RowNumber:  watershedv1.ColumnType_KIND_NUMBER,
	plan.RowText:    watershedv1.ColumnType_KIND_TEXT,
	plan.RowDecimal: watershedv1.ColumnType_KIND_DECIMAL,
	plan.RowList:    watershedv1.ColumnType_KIND_LIST,
	plan.RowTime:    watershedv1.ColumnType_KIND_TIME,
}

// TypeOf returns the type of a column as a message.
func TypeOf(c plan.RowColumn) *watershedv1.ColumnType {
	return &watershedv1.ColumnType{Kind: kinds[c.Type], Scale: uint32(c.Scale)}
}
