package processor

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"unicode/utf8"
)

var marshalers = []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()}

// changed says what encoding/json changes in a value that it has encoded: the path to it, and the change. It returns "" if
// the value comes back as it is. A type that encodes itself is trusted.
func changed(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Pointer:
		return changed(v.Elem())
	case reflect.Interface:
		return changedInAny(v.Elem())
	case reflect.String:
		if !utf8.ValidString(v.String()) && !encodesItself(v) {
			return " is not UTF-8, and JSON replaces its other bytes: use []byte"
		}
	case reflect.Struct:
		if !encodesItself(v) {
			return changedInStruct(v)
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		if (v.Kind() == reflect.Map || v.Type().Elem().Kind() > reflect.Float64) && !encodesItself(v) { // numbers stay
			return changedInItems(v)
		}
	}
	return ""
}

func encodesItself(v reflect.Value) bool {
	t := reflect.PointerTo(v.Type())
	return t.NumMethod() > 0 && (t.Implements(marshalers[0]) || t.Implements(marshalers[1]))
}

// changedInAny is changed for the content of an interface, which comes back as one of a few types.
func changedInAny(v reflect.Value) string {
	if !v.IsValid() {
		return ""
	}
	switch v.Type() {
	case reflect.TypeFor[bool](), reflect.TypeFor[float64](), reflect.TypeFor[string](), reflect.TypeFor[[]any](), reflect.TypeFor[map[string]any]():
		return changed(v)
	}
	return fmt.Sprintf(" is an interface that holds %s, and comes back from JSON with another type: declare the type", v.Type())
}

func changedInStruct(v reflect.Value) string {
	for i := range v.NumField() {
		switch f := v.Type().Field(i); {
		case f.Tag.Get("json") == "-":
		case f.IsExported() || f.Anonymous && reflect.Indirect(v.Field(i)).Kind() == reflect.Struct:
			if what := changed(v.Field(i)); what != "" {
				return "." + f.Name + what
			}
		case !v.Field(i).IsZero():
			return "." + f.Name + " is not exported, so JSON does not keep it"
		}
	}
	return ""
}

func changedInItems(v reflect.Value) string {
	for key, item := range v.Seq2() {
		if what := changed(key); what != "" {
			return " has a key that" + what
		}
		if what := changed(item); what != "" {
			return "[...]" + what
		}
	}
	return ""
}
