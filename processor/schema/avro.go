package schema

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/avro"
)

// maxScale bounds the digits after the point in a decimal. Beyond it a decimal is read as its bytes.
const maxScale = 1000

// CompileAvro returns the library's form of the last of files, which can encode.
func CompileAvro(files []File) (s *avro.Schema, err error) {
	var cache avro.SchemaCache
	for _, f := range files {
		// Registries hold schemas with names that Avro forbids, such as Debezium's for a server whose name has a dash.
		if s, err = cache.Parse(f.Text, avro.WithLaxNames(nil)); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return s, nil
}

func parseAvro(files []File) ([]*Type, error) {
	s, err := CompileAvro(files)
	if err != nil {
		return nil, err
	}
	t, err := avroTypes{}.convert(s.Root(), "")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", files[len(files)-1].Name, err)
	}
	return []*Type{t}, nil
}

// avroTypes are the named types that were defined so far.
type avroTypes map[string]*Type

func (named avroTypes) convert(n *avro.SchemaNode, namespace string) (*Type, error) {
	kind := slices.Index(kindNames[:Union+1], n.Type)
	if n.Type == "error" {
		kind = int(Record)
	}
	if kind < 0 {
		for _, name := range []string{namespace + "." + n.Type, n.Type} {
			if t := named[name]; t != nil {
				return t, nil
			}
		}
		return nil, fmt.Errorf("the type %q is not defined", n.Type)
	}
	t := &Type{Kind: Kind(kind), Size: n.Size, Symbols: n.Symbols, Fallback: n.EnumDefault}
	t.annotate(n)
	if t.Kind == Record || t.Kind == Enum || t.Kind == Fixed {
		if t.Name, t.Aliases = n.Name, n.Aliases; n.Namespace != "" && !strings.Contains(n.Name, ".") {
			t.Name = n.Namespace + "." + n.Name
		}
		named[t.Name], namespace = t, t.Name[:max(0, strings.LastIndexByte(t.Name, '.'))]
	}
	var err error
	switch t.Kind {
	case Array:
		t.Items, err = named.convert(n.Items, namespace)
	case Map:
		t.Items, err = named.convert(n.Values, namespace)
	case Union:
		t.Branches = make([]*Type, len(n.Branches))
		for i := 0; i < len(n.Branches) && err == nil; i++ {
			t.Branches[i], err = named.convert(&n.Branches[i], namespace)
		}
	case Record:
		t.Fields = make([]Field, len(n.Fields))
		for i := 0; i < len(n.Fields) && err == nil; i++ {
			t.Fields[i] = avroField(&n.Fields[i])
			t.Fields[i].Type, err = named.convert(&n.Fields[i].Type, namespace)
		}
	}
	return t, err
}

// annotate applies the logical type of n, if Avro allows it on the type.
func (t *Type) annotate(n *avro.SchemaNode) {
	switch l := Logical(n.LogicalType); {
	case l == Decimal && (t.Kind == Bytes || t.Kind == Fixed) && n.Scale >= 0 && n.Scale <= maxScale:
		t.Logical, t.Scale = l, n.Scale
	case l == UUID && t.Kind == Fixed && t.Size == 16, l == Date && t.Kind == Int,
		t.Kind == Long && (l == TimestampMillis || l == TimestampMicros || l == TimestampNanos):
		t.Logical = l
	}
}

func avroField(f *avro.SchemaField) Field {
	out := Field{Name: f.Name, Aliases: f.Aliases}
	if f.HasDefault {
		out.spelled = fmt.Sprintf("%#v", f.Default)
		out.Default = sync.OnceValues(func() ([]byte, error) {
			s, err := f.Type.Schema(avro.WithLaxNames(nil))
			if err != nil {
				return nil, err
			}
			return s.Encode(f.Default)
		})
	}
	return out
}
