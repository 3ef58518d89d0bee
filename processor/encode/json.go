// Package encode writes Avro and Protobuf records: of JSON objects, and of a job's rows. It is pure.
package encode

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/watershed-db/watershed/internal/schema"
)

// FromJSON returns a function that encodes a JSON object as a record of type t and appends it. Avro unions may be written
// plainly or in Avro's JSON encoding, Avro timestamps as numbers or in RFC 3339, and decimals as numbers with or without
// quotes. Protobuf follows its JSON mapping, and takes such decimals too.
func FromJSON(s *schema.Schema, t *schema.Type) (func(b, object []byte) ([]byte, error), error) {
	if s.Format == schema.Protobuf {
		d, err := Descriptor(s, t)
		if err != nil {
			return nil, err
		}
		decimals := hasDecimals(d, make(map[protoreflect.FullName]bool))
		return func(b, object []byte) (_ []byte, err error) {
			if decimals {
				if object, err = spellDecimals(d, object); err != nil {
					return b, err
				}
			}
			m := dynamicpb.NewMessage(d)
			if err := protojson.Unmarshal(object, m); err != nil {
				return b, err
			}
			return proto.MarshalOptions{Deterministic: true}.MarshalAppend(b, m)
		}, nil
	}
	compiled, err := schema.CompileAvro(s.Files)
	if err != nil {
		return nil, err
	}
	return func(b, object []byte) ([]byte, error) {
		if !json.Valid(object) {
			return b, errors.New("not JSON")
		}
		var plain any
		d := json.NewDecoder(bytes.NewReader(object))
		d.UseNumber()
		if err := d.Decode(&plain); err != nil {
			return b, err
		}
		var exact exactValues
		plain, err := exact.of(t, plain, "")
		if err == nil && exact.changed {
			object, err = json.Marshal(plain)
		}
		if err != nil {
			return b, err
		}
		var v any
		if compiled.DecodeJSON(object, &v, avro.TaggedUnions()) != nil { // it reads Avro's own JSON, which has no string form for timestamps
			v = plain
		}
		b, err = compiled.AppendEncode(b, v)
		return b, inJSONTerms(err)
	}, nil
}

// jsonTerms names the Go types that hold JSON's values.
var jsonTerms = map[reflect.Type]string{
	reflect.TypeFor[map[string]any](): "an object", reflect.TypeFor[[]any](): "an array", reflect.TypeFor[string](): "a text",
	reflect.TypeFor[json.Number](): "a number", reflect.TypeFor[bool](): "true or false",
}

// inJSONTerms says why a value does not fit its schema. The library's message names the types of Go.
func inJSONTerms(err error) error {
	e, ok := errors.AsType[*avro.SemanticError](err)
	if !ok {
		return err
	}
	where, is := "the value", cmp.Or(jsonTerms[e.GoType], "a value")
	if e.Field != "" {
		where = fmt.Sprintf("field %.200s", e.Field)
	}
	switch {
	case e.Err != nil && strings.Contains(e.Err.Error(), "cannot encode nil"):
		return fmt.Errorf("%s is null, which its type does not allow: give it a value, or make its type a union with null", where)
	case e.Err != nil:
		return fmt.Errorf("%s does not fit its type: %w", where, e.Err)
	}
	return fmt.Errorf("%s is %s, which does not fit the type %s", where, is, e.AvroType)
}

// Descriptor returns the library's form of a Protobuf message. Unlike reading, it needs every file that the schema imports, except those of
// google.protobuf and those that schema.KnownFile has.
func Descriptor(s *schema.Schema, t *schema.Type) (protoreflect.MessageDescriptor, error) {
	find := protocompile.ResolverFunc(func(name string) (protocompile.SearchResult, error) {
		for _, f := range s.Files {
			if f.Name == name || strings.HasSuffix(f.Name, "/"+name) {
				return protocompile.SearchResult{Source: strings.NewReader(f.Text)}, nil
			}
		}
		// The library has those of google.protobuf.
		if text, ok := schema.KnownFile(name); ok && !strings.HasPrefix(name, "google/protobuf/") {
			return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
		}
		return protocompile.SearchResult{}, fmt.Errorf("import %s: %w", name, fs.ErrNotExist)
	})
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(find)}
	files, err := compiler.Compile(context.Background(), s.Files[len(s.Files)-1].Name)
	if err != nil {
		return nil, err
	}
	d, ok := files[0].FindDescriptorByName(protoreflect.FullName(t.Name)).(protoreflect.MessageDescriptor)
	if !ok {
		return nil, errors.New("the Protobuf schema has no message " + t.Name)
	}
	return d, nil
}
