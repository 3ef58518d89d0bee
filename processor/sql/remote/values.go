package remote

import (
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/times"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// maxKeys bounds the keys that a query reads one by one. With more it scans.
const maxKeys = 128

var (
	boolType   = sqltype.Type{Kind: sqltype.Bool}
	intType    = sqltype.Type{Kind: sqltype.Int}
	textType   = sqltype.Type{Kind: sqltype.Text}
	timeType   = sqltype.Type{Kind: sqltype.Timestamptz}
	numberType = sqltype.Type{Kind: sqltype.Decimal, Scale: -1}
)

// typeOf returns the type that a job's column has in the PostgreSQL sink.
func typeOf(t *watershedv1.ColumnType, key bool) sqltype.Type {
	if t.GetTimePlaces() > 0 {
		return sqltype.Type{Kind: sqltype.Timestamptz, Micros: true}
	}
	switch t.GetKind() {
	case watershedv1.ColumnType_KIND_BOOL:
		return boolType
	case watershedv1.ColumnType_KIND_INT:
		return intType
	case watershedv1.ColumnType_KIND_FLOAT:
		return sqltype.Type{Kind: sqltype.Float}
	case watershedv1.ColumnType_KIND_NUMBER:
		return numberType
	case watershedv1.ColumnType_KIND_DECIMAL:
		return sqltype.Type{Kind: sqltype.Decimal, Scale: int(t.GetScale())}
	case watershedv1.ColumnType_KIND_TEXT:
		return textType
	case watershedv1.ColumnType_KIND_TIME:
		return sqltype.Type{Kind: sqltype.Timestamptz, Micros: true}
	case watershedv1.ColumnType_KIND_LIST:
		return sqltype.Type{Kind: sqltype.List}
	}
	if key {
		return textType
	}
	return sqltype.Type{Kind: sqltype.Any}
}

// listedTypes returns what the columns of a job are to SQL. A node of the previous release lists only dates and JSON.
func listedTypes(j *watershedv1.Job) map[string]sqltype.Type {
	types := map[string]sqltype.Type{}
	for _, name := range j.GetDates() {
		types[name] = sqltype.Of(sqltype.Date)
	}
	for _, name := range j.GetDocuments() {
		types[name] = sqltype.Of(sqltype.JSON)
	}
	for name, notation := range j.GetTypes() {
		if t, ok := sqltype.Parse(notation); ok {
			types[name] = t
		}
	}
	return types
}

// refined returns the type of a column, given the one that follows from how its values are held, and the one that its job declares.
func refined(held, declared sqltype.Type, untyped bool) sqltype.Type {
	switch {
	case declared.Kind == sqltype.Any:
		return held
	case declared.IsTime() && (held.IsTime() || held.Kind == sqltype.Text || untyped):
		declared.Micros = !declared.IsDate() && (held.Micros || !held.IsTime())
		return declared
	case held.Kind == sqltype.Decimal && declared.Kind == sqltype.Decimal && held.Scale >= 0:
		return held
	case untyped, held.Base() == declared.Base(), held.Kind.IsNumber() && declared.Kind.IsNumber():
		return declared
	}
	return held
}

// unpackTimes replaces the numbers that stand for times in a stage's row.
func unpackTimes(values []*watershedv1.Value, types []*watershedv1.ColumnType) {
	for i, v := range values {
		n, isInt := v.GetKind().(*watershedv1.Value_Int)
		switch places := typeAt(types, i).GetTimePlaces(); {
		case isInt && places == 3:
			values[i] = apivalue.Of(query.Time(n.Int))
		case isInt && places == 6:
			values[i] = apivalue.Of(crdt.Text(times.MicroText(n.Int)))
		}
	}
}

// midnight ends every date.
const midnight = "T00:00:00.000Z"

// read returns a message's value as a column of that type holds it.
func read(m *watershedv1.Value, t sqltype.Type) (crdt.Value, error) {
	v, err := apivalue.Read(m)
	if err != nil {
		return v, err
	}
	v, ok := query.Conform(v, t)
	if !ok || (t.IsDate() && !v.IsNull() && !strings.HasSuffix(v.Text(), midnight) && !strings.HasSuffix(v.Text(), "infinity")) {
		return v, query.ErrChanged
	}
	return v, nil
}

// spellings returns the keys that a column without a type shows as one of the texts: '7' is the text 7, or the number.
func spellings(texts []crdt.Value) (keys []crdt.Value) {
	for _, text := range texts {
		keys = append(keys, text)
		number, _ := crdt.ParseNumber(text.Text())
		decimal, _ := crdt.ParseDecimal(text.Text())
		for _, v := range []crdt.Value{crdt.Bool(true), crdt.Bool(false), number.Canonical(), decimal.Canonical()} {
			if !v.IsNull() && v.Kind() != crdt.KindBig && string(v.AppendJSON(nil)) == text.Text() {
				keys = append(keys, v)
				break
			}
		}
	}
	return keys
}
