package encode

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/schema"
)

// octets are the value of Avro's bytes or fixed.
type octets []byte

// MarshalJSON writes them as Avro's JSON encoding does: a character for each byte.
func (o octets) MarshalJSON() ([]byte, error) {
	var s strings.Builder
	for _, b := range o {
		s.WriteRune(rune(b))
	}
	return json.Marshal(s.String())
}

// exactValues rewrites the parts of a JSON value that the library would misread: it takes any text for the bytes of a decimal, and knows only
// Avro's own decimals.
type exactValues struct{ changed bool }

func (e *exactValues) of(t *schema.Type, v any, path string) (_ any, err error) {
	object, isObject := v.(map[string]any)
	switch list, _ := v.([]any); {
	case v == nil:
	case t.Kind == schema.Union:
		return e.union(t, v, path)
	case t.Logical.IsDecimal() || t.Logical == schema.VariableDecimal && !isObject:
		e.changed = true
		if v, err = decimal(t, v); err != nil {
			return nil, fmt.Errorf("field %s: %w", path, err)
		}
	case t.Kind == schema.Array:
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = e.of(t.Items, list[i], path)
		}
	case t.Kind == schema.Map:
		for key := range object {
			if object[key], err = e.of(t.Items, object[key], path); err != nil {
				break
			}
		}
	case t.Kind == schema.Record:
		for _, f := range t.Fields {
			if member, ok := object[f.Name]; ok && err == nil {
				object[f.Name], err = e.of(f.Type, member, strings.TrimPrefix(path+"."+f.Name, "."))
			}
		}
	}
	return v, err
}

// union rewrites a value by the branch that its tag names, or else by the branch that takes it.
func (e *exactValues) union(t *schema.Type, v any, path string) (_ any, err error) {
	object, _ := v.(map[string]any)
	for _, b := range t.Branches {
		for tag, inner := range object {
			if len(object) == 1 && b.Tagged(tag) {
				inner, err = e.of(b, inner, path)
				if b.Name != "" && tag != b.Name { // the library takes only a full name
					tag, e.changed = b.Name, true
				}
				return map[string]any{tag: inner}, err
			}
		}
	}
	var kinds []schema.Kind
	switch v.(type) {
	case map[string]any:
		return e.object(t, object, path)
	case []any:
		kinds = []schema.Kind{schema.Array}
	case string:
		kinds = []schema.Kind{schema.String, schema.Enum}
	case json.Number:
		kinds = []schema.Kind{schema.Int, schema.Long, schema.Float, schema.Double}
	}
	i := slices.IndexFunc(t.Branches, func(b *schema.Type) bool { return slices.Contains(kinds, b.Kind) })
	if i < 0 {
		i = slices.IndexFunc(t.Branches, func(b *schema.Type) bool { return b.Logical.IsDecimal() || b.Logical == schema.VariableDecimal })
	}
	if i < 0 {
		return v, nil
	}
	return e.of(t.Branches[i], v, path)
}

// object rewrites an object without a tag by the branch that keeps the most of its keys. A record goes before a map that keeps no more.
// The library chooses so too, but a rewritten value is right for one branch alone, and so gets its tag.
func (e *exactValues) object(t *schema.Type, object map[string]any, path string) (any, error) {
	var best *schema.Type
	most := -1
	for _, b := range t.Branches {
		if kept := keptBy(b, object); kept > most || (kept == most && best != nil && best.Kind == schema.Map) {
			best, most = b, kept
		}
	}
	if best == nil {
		return object, nil
	}
	var within exactValues
	v, err := within.of(best, object, path)
	if !within.changed {
		return v, err
	}
	e.changed = true
	return map[string]any{cmp.Or(best.Name, "map"): v}, err
}

// keptBy returns how many of an object's keys a type keeps, or -1 if it can't hold the object.
func keptBy(t *schema.Type, object map[string]any) (kept int) {
	if t.Kind == schema.Map {
		return len(object)
	}
	if t.Kind != schema.Record {
		return -1
	}
	for _, f := range t.Fields {
		if _, ok := object[f.Name]; ok {
			kept++
		} else if f.Default == nil && f.Type.Kind != schema.Union {
			return -1
		}
	}
	return kept
}

// maxDigits bounds the text of a decimal.
const maxDigits = 4096

// number is what a decimal may be written as. The exponent is bounded too, since the digits are computed.
var number = regexp.MustCompile(`^[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d{1,3})?$`)

// decimal returns a decimal in a form that the library writes as it is. It may be a number, with or without quotes, or bytes as Avro's JSON encoding
// spells them. Bytes that are all printable are refused: they can't be told from a number that is written in another way.
func decimal(t *schema.Type, v any) (any, error) {
	text, quoted := v.(string)
	if n, ok := v.(json.Number); ok {
		text = string(n)
	} else if !quoted {
		return v, nil
	}
	if len(text) > maxDigits {
		return nil, fmt.Errorf("the decimal value is longer than %d characters", maxDigits)
	}
	if !number.MatchString(text) {
		printable := !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) && !number.MatchString(text)
		if printable || t.Kind == schema.Record || strings.ContainsFunc(text, func(r rune) bool { return r > 0xff }) {
			return nil, fmt.Errorf("%.40q is not a decimal: want a number such as 9.90, with or without quotes", text)
		}
		var raw octets
		for _, r := range text {
			raw = append(raw, byte(r))
		}
		return raw, nil
	}
	r, _ := new(big.Rat).SetString(text)
	scale, _ := r.FloatPrec()
	switch {
	case t.Logical == schema.BrokenDecimal:
		return nil, fmt.Errorf("it is a %s", t.Logical)
	case t.Logical == schema.BigDecimal || t.Precision > 0: // the library checks these
		return json.Number(r.FloatString(scale)), nil
	case t.Logical == schema.VariableDecimal:
		digits, _ := unscaled(r, scale, 0)
		return map[string]any{"scale": scale, "value": digits}, nil
	}
	digits, ok := unscaled(r, t.Scale, t.Size)
	if !ok {
		return nil, fmt.Errorf("%.40s does not fit a decimal of scale %d in the Avro schema: it has too many digits. Round the value, or widen the schema's decimal type", text, t.Scale)
	}
	return digits, nil
}

// unscaled returns a decimal's digits in two's complement: in size bytes, or in as many as they take if size is 0.
func unscaled(r *big.Rat, scale, size int) (_ octets, ok bool) {
	factor, _ := new(big.Rat).SetString(fmt.Sprintf("1e%d", scale))
	r = new(big.Rat).Mul(r, factor)
	b := twosComplement(r.Num(), size)
	return b, r.IsInt() && (size == 0 || len(b) == size)
}

// twosComplement returns a number in as many bytes as it takes, and at least size.
func twosComplement(n *big.Int, size int) []byte {
	negative := n.Sign() < 0
	if negative {
		n = new(big.Int).Not(n)
	}
	b := n.FillBytes(make([]byte, max(n.BitLen()/8+1, size)))
	for i := 0; negative && i < len(b); i++ {
		b[i] = ^b[i]
	}
	return b
}
