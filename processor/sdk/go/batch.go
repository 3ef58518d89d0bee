package processor

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

const maxReason = 200 // bytes of a refusal's reason that are kept

// answer calls a function for each record of a batch. It overwrites a response and uses its memory again, since each garbage collection holds up a batch.
func answer[In, Out any](takes, gives []field, call func(In, []Out) ([]Out, error), request *processorv1.MapRequest, response *processorv1.MapResponse) error {
	if err := fits(takes, request); err != nil {
		return err
	}
	for len(response.Gives) < len(gives) {
		response.Gives = append(response.Gives, &processorv1.Column{})
	}
	columns := response.Gives[:len(gives)]
	for _, c := range columns {
		c.Texts, c.Ints, c.Floats, c.Bools, c.Blobs, c.Nulls = c.Texts[:0], c.Ints[:0], c.Floats[:0], c.Bools[:0], nil, c.Nulls[:0]
	}
	response.Count, response.Gives, response.Refusals = request.Count, columns, nil
	response.Rows = append(response.Rows[:0], make([]uint32, request.Count)...)
	nulls := nullsOf(request.Takes)
	var in In
	fields := reflect.ValueOf(&in).Elem()
	var rows []Out
	given := uint32(0)
	for record := range request.Count {
		in = *new(In)
		err := read(fields, takes, request.Takes, nulls, int(record))
		if err == nil {
			rows, err = guarded(call, in, rows[:0])
		}
		if err == nil {
			err = sound(gives, rows)
		}
		switch {
		case err == nil:
			for i := range rows {
				write(reflect.ValueOf(&rows[i]).Elem(), gives, columns, given)
				given++
			}
			response.Rows[record] = uint32(len(rows))
		case errors.Is(err, Skip):
		case ofMachine(err, request.Recorded):
			return machineError{err}
		default:
			response.Refusals = append(response.Refusals, &processorv1.Refusal{Record: record, Reason: short(err.Error()), Certain: ofRecord(err)})
		}
	}
	return nil
}

// fits checks that a request has a value of the right type for each field and record.
func fits(takes []field, request *processorv1.MapRequest) error {
	for i, f := range takes {
		column := request.Takes[i]
		var values int
		switch f.kind {
		case processorv1.Type_TYPE_TEXT:
			values = len(column.Texts)
		case processorv1.Type_TYPE_INT:
			values = len(column.Ints)
		case processorv1.Type_TYPE_FLOAT:
			values = len(column.Floats)
		case processorv1.Type_TYPE_BOOL:
			values = len(column.Bools)
		default:
			values = len(column.Blobs)
		}
		if values != int(request.Count) {
			return fmt.Errorf("malformed request: column %s has %d values of type %s for %d records, want one per record; this is a bug in the caller, normally a Watershed node, and not in your UDF", f.name, values, f.kind, request.Count)
		}
		for _, null := range column.Nulls {
			if null >= request.Count {
				return fmt.Errorf("malformed request: column %s marks record %d as null, but there are only %d records; this is a bug in the caller, normally a Watershed node, and not in your UDF", f.name, null, request.Count)
			}
		}
	}
	return nil
}

// nullsOf returns, for each column, which records are null in it.
func nullsOf(columns []*processorv1.Column) []map[uint32]bool {
	out := make([]map[uint32]bool, len(columns))
	for i, column := range columns {
		if len(column.Nulls) == 0 {
			continue
		}
		out[i] = make(map[uint32]bool, len(column.Nulls))
		for _, null := range column.Nulls {
			out[i][null] = true
		}
	}
	return out
}

// read fills a struct with the fields of one record.
func read(into reflect.Value, takes []field, columns []*processorv1.Column, nulls []map[uint32]bool, record int) error {
	for i, f := range takes {
		if nulls[i] != nil && nulls[i][uint32(record)] {
			if !f.nullable {
				return Invalid(fmt.Errorf("%s is null, and declared as %s in the UDF's input struct: use a pointer type to accept null", f.name, into.Field(f.index).Type()))
			}
			continue
		}
		to := into.Field(f.index)
		if to.Kind() == reflect.Pointer {
			to.Set(reflect.New(to.Type().Elem()))
			to = to.Elem()
		}
		switch f.kind {
		case processorv1.Type_TYPE_TEXT:
			to.SetString(columns[i].Texts[record])
		case processorv1.Type_TYPE_INT:
			to.SetInt(columns[i].Ints[record])
		case processorv1.Type_TYPE_FLOAT:
			to.SetFloat(columns[i].Floats[record])
		case processorv1.Type_TYPE_BOOL:
			to.SetBool(columns[i].Bools[record])
		default:
			to.SetBytes(columns[i].Blobs[record])
		}
	}
	return nil
}

// guarded turns a panic into an error.
func guarded[In, Out any](call func(In, []Out) ([]Out, error), in In, rows []Out) (out []Out, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			if failed, ok := cause.(error); ok {
				err = fmt.Errorf("panic: %w", failed)
			} else {
				err = fmt.Errorf("panic: %v", cause)
			}
		}
	}()
	return call(in, rows)
}

// sound rejects values that protobuf can't carry.
func sound[Out any](gives []field, rows []Out) error {
	for _, f := range gives {
		if f.kind != processorv1.Type_TYPE_TEXT {
			continue
		}
		for i := range rows {
			text := reflect.Indirect(reflect.ValueOf(&rows[i]).Elem().Field(f.index))
			if text.IsValid() && !utf8.ValidString(text.String()) {
				return fmt.Errorf("%s: %.60q is no UTF-8", f.name, text.String())
			}
		}
	}
	return nil
}

// write appends one row to the columns.
func write(row reflect.Value, gives []field, columns []*processorv1.Column, at uint32) {
	for i, f := range gives {
		value, column := row.Field(f.index), columns[i]
		if f.nullable && value.IsNil() {
			column.Nulls = append(column.Nulls, at)
			value = reflect.Zero(value.Type())
			if value.Kind() == reflect.Pointer {
				value = reflect.Zero(value.Type().Elem())
			}
		}
		value = reflect.Indirect(value)
		switch f.kind {
		case processorv1.Type_TYPE_TEXT:
			column.Texts = append(column.Texts, value.String())
		case processorv1.Type_TYPE_INT:
			column.Ints = append(column.Ints, value.Int())
		case processorv1.Type_TYPE_FLOAT:
			column.Floats = append(column.Floats, value.Float())
		case processorv1.Type_TYPE_BOOL:
			column.Bools = append(column.Bools, value.Bool())
		default:
			column.Blobs = append(column.Blobs, value.Bytes())
		}
	}
}

// short truncates a reason to the length that is kept.
func short(reason string) string {
	return strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")
}
