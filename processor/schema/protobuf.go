package schema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// maxNesting bounds the brackets that a Protobuf file may have open at once: the parser's later steps recurse.
const maxNesting = 200

func parseProtobufFile(f File) (*descriptorpb.FileDescriptorProto, error) {
	// Confluent's clients register a descriptor in base64, and Apicurio returns it unchanged. No source text is base64: it
	// has a semicolon or a brace.
	if b, err := base64.StdEncoding.DecodeString(f.Text); err == nil && len(b) > 0 {
		if d := new(descriptorpb.FileDescriptorProto); (proto.UnmarshalOptions{RecursionLimit: maxNesting}).Unmarshal(b, d) == nil {
			return d, nil
		}
	}
	open := 0
	for _, c := range []byte(f.Text) {
		if c == '{' {
			open++
		} else if c == '}' && open > 0 {
			open--
		}
		if open > maxNesting {
			return nil, fmt.Errorf("%s: nested too deep (more than %d levels)", f.Name, maxNesting)
		}
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(f.Name, strings.NewReader(f.Text), handler)
	if err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(tree, true, handler)
	if err != nil {
		return nil, err
	}
	return result.FileDescriptorProto(), nil
}

// Imports returns the names of the files that a Protobuf file imports, or none if it can't be read.
func Imports(f File) []string {
	defer func() { _ = recover() }() // Parse reports it
	d, _ := parseProtobufFile(f)
	return d.GetDependency()
}

// parseProtobuf resolves names itself, and leaves types that no file defines Unknown. The library's linker would need every
// import, including those for options, which registries and jobs seldom have.
func parseProtobuf(files []File) (top []*Type, err error) {
	l := linker{named: maps.Clone(wellKnown)}
	for _, f := range files {
		d, err := parseProtobufFile(f)
		if err != nil {
			return nil, err
		}
		explicit := d.GetSyntax() != "proto3" && presence(d.GetOptions()) != "IMPLICIT"
		top = l.declare(d.GetPackage(), d.GetMessageType(), d.GetEnumType(), explicit)
	}
	for _, m := range l.messages {
		for _, f := range m.GetField() {
			m.t.Fields = append(m.t.Fields, l.field(m, f))
		}
		if m.t.Kind == Map {
			if len(m.t.Fields) != 2 {
				return nil, errors.New(m.t.Name + " has the option map_entry, and not a key and a value")
			}
			m.t.Items = m.t.Fields[1].Type
		}
	}
	return top, nil
}

type options interface {
	GetFeatures() *descriptorpb.FeatureSet
	GetUninterpretedOption() []*descriptorpb.UninterpretedOption
}

// presence returns the field_presence feature from the options of a file or field, if it is set.
func presence(of options) string {
	if p := of.GetFeatures().GetFieldPresence(); p != 0 {
		return p.String()
	}
	for _, o := range of.GetUninterpretedOption() {
		if parts := o.GetName(); len(parts) == 2 && parts[0].GetNamePart() == "features" && parts[1].GetNamePart() == "field_presence" {
			return o.GetIdentifierValue()
		}
	}
	return ""
}

type linker struct {
	named    map[string]*Type
	messages []declared
}

type declared struct {
	*descriptorpb.DescriptorProto
	t        *Type
	explicit bool // its file distinguishes unset fields from zero values
}

func (l *linker) declare(scope string, messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto, explicit bool) (out []*Type) {
	add := func(kind Kind, name string) *Type {
		t := &Type{Kind: kind, Name: strings.TrimPrefix(scope+"."+name, ".")}
		if wellKnown[t.Name] == nil {
			l.named[t.Name] = t
		}
		return t
	}
	for _, e := range enums {
		t := add(Enum, e.GetName())
		for _, v := range e.GetValue() {
			t.Symbols, t.Numbers = append(t.Symbols, v.GetName()), append(t.Numbers, v.GetNumber())
		}
	}
	for _, m := range messages {
		t := add(Record, m.GetName())
		l.messages = append(l.messages, declared{m, t, explicit})
		t.Nested = l.declare(t.Name, m.GetNestedType(), m.GetEnumType(), explicit)
		if m.GetOptions().GetMapEntry() {
			t.Kind = Map
		}
		out = append(out, t)
	}
	return out
}

// scalarKinds are the kinds by the numbers of descriptorpb.FieldDescriptorProto_Type.
var scalarKinds = map[descriptorpb.FieldDescriptorProto_Type]Kind{1: Double, 2: Float, 3: Long, 4: Uint64, 5: Int, 6: Fixed64, 7: Fixed32, 8: Bool,
	9: String, 10: Unknown, 12: Bytes, 13: Uint32, 15: Sfixed32, 16: Sfixed64, 17: Sint32, 18: Sint64}

func (l *linker) field(m declared, f *descriptorpb.FieldDescriptorProto) Field {
	out := Field{Name: f.GetName(), Number: f.GetNumber(), Optional: m.explicit}
	if own := presence(f.GetOptions()); own != "" {
		out.Optional = own != "IMPLICIT"
	}
	if kind, ok := scalarKinds[f.GetType()]; ok && f.Type != nil {
		out.Type = &Type{Kind: kind}
	} else {
		out.Type = l.find(m.t.Name, f.GetTypeName())
	}
	if f.OneofIndex != nil && !f.GetProto3Optional() {
		out.Oneof = int(f.GetOneofIndex()) + 1
	}
	out.Optional = m.t.Kind != Map && (out.Optional || f.OneofIndex != nil) || out.Type.Kind == Record
	if f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED && out.Type.Kind != Map {
		out.Type = &Type{Kind: Array, Items: out.Type}
	}
	return out
}

// find looks a name up from the innermost scope outwards.
func (l *linker) find(scope, name string) *Type {
	if full, ok := strings.CutPrefix(name, "."); ok {
		scope, name = "", full
	}
	for ; scope != ""; scope = scope[:max(0, strings.LastIndexByte(scope, '.'))] {
		if t := l.named[scope+"."+name]; t != nil {
			return t
		}
	}
	if t := l.named[name]; t != nil {
		return t
	}
	return &Type{Kind: Unknown, Name: name}
}

// wellKnown are the types of google.protobuf that need no file.
var wellKnown = func() map[string]*Type {
	all := make(map[string]*Type)
	add := func(name string, logical Logical, fields ...Field) {
		all["google.protobuf."+name] = &Type{Kind: Record, Name: "google.protobuf." + name, Logical: logical, Fields: fields}
	}
	parts := []Field{{Name: "seconds", Number: 1, Type: &Type{Kind: Long}}, {Name: "nanos", Number: 2, Type: &Type{Kind: Int}}}
	add("Timestamp", Timestamp, parts...)
	add("Duration", "", parts...)
	for name, kind := range map[string]Kind{"Double": Double, "Float": Float, "Int64": Long, "UInt64": Uint64, "Int32": Int, "UInt32": Uint32,
		"Bool": Bool, "String": String, "Bytes": Bytes} {
		add(name+"Value", Wrapper, Field{Name: "value", Number: 1, Type: &Type{Kind: kind}})
	}
	return all
}()
