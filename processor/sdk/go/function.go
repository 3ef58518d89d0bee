// Package processor serves functions in Go that Watershed calls:
//
//	type Ride struct{ Lat, Lon, Fare float64 }
//	type Zone struct {
//		Zone string
//		Net  float64
//	}
//
//	func zone(r Ride) (Zone, error) { ... } // stays a plain function, which a test calls
//
//	func main() { processor.Serve("zones", processor.Map("zone", 1, zone)) }
package processor

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Skip is what a function returns for a record that it filters: the record then produces no row and does not count as an
// error.
//
//lint:ignore ST1012 it is no failure, as fs.SkipDir is none
var Skip = errors.New("filtered")

// Function is a function that a job can name. Map, FlatMap and Fold make one.
type Function struct {
	name     string
	version  uint16
	maxBatch uint32
	takes    []field
	gives    []field
	answer   func(*processorv1.MapRequest, *processorv1.MapResponse) error
	fold     func(*processorv1.FoldRequest) (*processorv1.FoldResponse, error) // instead of answer
	mistake  error
}

// Map makes a Function from a Go function that returns one row for each record, or Skip for none. In and Out are structs.
// Each exported field maps to a field of the record, by its name in lower case or by its tag `field:"name"`. Its type is
// string, int64, float64, bool or []byte. Use a pointer to one of the first four for a nullable field; a []byte is always
// nullable. A panic, or any error other than Skip, makes the record invalid; Invalid and Unavailable say whose fault an
// error is.
//
// Raise the version whenever the function would answer differently than before.
func Map[In, Out any](name string, version uint16, f func(In) (Out, error)) Function {
	return define(name, version, func(in In, rows []Out) ([]Out, error) {
		row, err := f(in)
		if err != nil {
			return rows, err
		}
		return append(rows, row), nil
	})
}

// FlatMap is like Map, for a function that returns any number of rows for each record.
func FlatMap[In, Out any](name string, version uint16, f func(In) ([]Out, error)) Function {
	return define(name, version, func(in In, rows []Out) ([]Out, error) {
		own, err := f(in)
		if err != nil {
			return rows, err
		}
		return append(rows, own...), nil
	})
}

// MaxBatch bounds how many records come in one batch.
func (f Function) MaxBatch(records uint32) Function {
	f.maxBatch = records
	return f
}

// define makes a Function from one that appends the rows of a record.
func define[In, Out any](name string, version uint16, call func(In, []Out) ([]Out, error)) Function {
	f := Function{name: name, version: version}
	var wrong [3]error
	f.takes, wrong[0] = fieldsOf(reflect.TypeFor[In]())
	f.gives, wrong[1] = fieldsOf(reflect.TypeFor[Out]())
	if name == "" || version == 0 {
		wrong[2] = errors.New("a function must have a name, and a version of 1 or higher")
	}
	if err := errors.Join(wrong[:]...); err != nil {
		f.mistake = fmt.Errorf("%s: %w", name, err)
	}
	f.answer = func(request *processorv1.MapRequest, response *processorv1.MapResponse) error {
		return answer(f.takes, f.gives, call, request, response)
	}
	return f
}

// field is one field of a struct, and of the record.
type field struct {
	name     string
	index    int // in the struct
	kind     processorv1.Type
	nullable bool
}

var kinds = map[reflect.Type]processorv1.Type{
	reflect.TypeFor[string]():  processorv1.Type_TYPE_TEXT,
	reflect.TypeFor[int64]():   processorv1.Type_TYPE_INT,
	reflect.TypeFor[float64](): processorv1.Type_TYPE_FLOAT,
	reflect.TypeFor[bool]():    processorv1.Type_TYPE_BOOL,
	reflect.TypeFor[[]byte]():  processorv1.Type_TYPE_BYTES,
}

func fieldsOf(t reflect.Type) ([]field, error) {
	if t.Kind() != reflect.Struct {
		return nil, fmt.Errorf("%s must be a struct", t)
	}
	var fields []field
	for i := range t.NumField() {
		of := t.Field(i)
		if !of.IsExported() {
			continue
		}
		f := field{name: of.Tag.Get("field"), index: i}
		if f.name == "" {
			f.name = strings.ToLower(of.Name)
		}
		plain := of.Type
		if plain.Kind() == reflect.Pointer {
			plain = plain.Elem()
		}
		f.kind = kinds[plain]
		bytes := f.kind == processorv1.Type_TYPE_BYTES
		if f.kind == processorv1.Type_TYPE_UNSPECIFIED || bytes && plain != of.Type {
			return nil, fmt.Errorf("%s.%s: %s must be string, int64, float64, bool or []byte, or a pointer to one of the first four",
				t, of.Name, of.Type)
		}
		f.nullable = bytes || plain != of.Type
		fields = append(fields, f)
	}
	if len(fields) == 0 {
		return nil, fmt.Errorf("%s has no exported field", t)
	}
	return fields, nil
}
