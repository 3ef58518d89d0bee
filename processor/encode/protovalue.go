package encode

import (
	"bytes"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/watershed-db/watershed/crdt"
)

const (
	confluentDecimal = "confluent.type.Decimal"
	googleDecimal    = "google.type.Decimal"
)

func isDecimal(d protoreflect.MessageDescriptor) bool {
	return d.FullName() == confluentDecimal || d.FullName() == googleDecimal || d.Name() == "VariableScaleDecimal"
}

// hasDecimals reports whether a decimal can lie in a message. seen holds the messages that are being looked at, or have been.
func hasDecimals(d protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) bool {
	if d == nil || seen[d.FullName()] {
		return false
	}
	seen[d.FullName()] = true
	for i := range d.Fields().Len() {
		if hasDecimals(d.Fields().Get(i).Message(), seen) {
			return true
		}
	}
	return isDecimal(d)
}

// spellDecimals rewrites the decimals of an object that are numbers, with or without quotes, as the messages that Protobuf's JSON mapping wants.
// It leaves all mistakes but theirs to the library.
func spellDecimals(d protoreflect.MessageDescriptor, object []byte) ([]byte, error) {
	var plain map[string]any
	decoder := json.NewDecoder(bytes.NewReader(object))
	decoder.UseNumber()
	if !json.Valid(object) || decoder.Decode(&plain) != nil {
		return object, nil
	}
	var exact exactValues
	if _, err := exact.message(d, plain); err != nil || !exact.changed {
		return object, err
	}
	return json.Marshal(plain)
}

func (e *exactValues) message(d protoreflect.MessageDescriptor, v any) (_ any, err error) {
	object, isObject := v.(map[string]any)
	if v != nil && !isObject && isDecimal(d) {
		e.changed = true
		return decimalMessage(d, fmt.Sprint(v))
	}
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		for _, name := range []string{f.TextName(), f.JSONName()} {
			if member, ok := object[name]; ok && f.Message() != nil {
				if object[name], err = e.field(f, member); err != nil {
					return nil, fmt.Errorf("field %s: %w", name, err)
				}
			}
		}
	}
	return v, nil
}

func (e *exactValues) field(f protoreflect.FieldDescriptor, v any) (_ any, err error) {
	switch {
	case f.IsList():
		list, _ := v.([]any)
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = e.message(f.Message(), list[i])
		}
	case !f.IsMap():
		return e.message(f.Message(), v)
	case f.MapValue().Message() != nil:
		entries, _ := v.(map[string]any)
		for key := range entries {
			if entries[key], err = e.message(f.MapValue().Message(), entries[key]); err != nil {
				break
			}
		}
	}
	return v, err
}

// decimalMessage returns the members of a decimal, which keeps the places that are written.
func decimalMessage(d protoreflect.MessageDescriptor, text string) (map[string]any, error) {
	v, ok := crdt.ParseDecimal(text)
	switch {
	case !ok:
		return nil, fmt.Errorf("%.40q is not a decimal: want a number such as 9.90, with or without quotes", text)
	case d.FullName() == googleDecimal:
		return map[string]any{"value": text}, nil
	}
	return map[string]any{"value": twosComplement(v.BigUnits(), 0), "scale": v.Scale()}, nil
}
