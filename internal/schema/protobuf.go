package schema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// maxNesting bounds the brackets that a Protobuf file may have open at once: the parser's later steps recurse.
const maxNesting = 200

// descriptorOf returns the descriptor that a file holds in base64, or nil. Confluent's clients register one, and Apicurio returns it
// unchanged. No source text is base64: it has a semicolon or a brace.
func descriptorOf(f File) *descriptorpb.FileDescriptorProto {
	if b, err := base64.StdEncoding.DecodeString(f.Text); err == nil && len(b) > 0 {
		if d := new(descriptorpb.FileDescriptorProto); (proto.UnmarshalOptions{RecursionLimit: maxNesting}).Unmarshal(b, d) == nil {
			return d
		}
	}
	return nil
}

func parseProtobufFile(f File) (*descriptorpb.FileDescriptorProto, error) {
	if d := descriptorOf(f); d != nil {
		return d, nil
	}
	return parseText(f, true)
}

func parseText(f File, validate bool) (*descriptorpb.FileDescriptorProto, error) {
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
	result, err := parser.ResultFromAST(tree, validate, handler)
	if err != nil {
		return nil, err
	}
	return result.FileDescriptorProto(), nil
}

// since2024 finds what edition 2024 adds to the syntax of 2023, outside of texts and comments. None of it changes a record's bytes.
var since2024 = regexp.MustCompile(`\bedition\s*=\s*["']2024["']|\b(?:export|local)\s+(?:message|enum)\s+\w+\s*\{|\bimport\s+option\b|` +
	`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|//[^\n]*|(?s:/\*.*?\*/)`)

// parseFlawedFile is parseProtobufFile for a file that may break the rules of protoc, as the texts that registries print do.
func parseFlawedFile(f File) (*descriptorpb.FileDescriptorProto, error) {
	if d, err := parseProtobufFile(f); err == nil {
		return d, nil
	}
	f.Text = since2024.ReplaceAllStringFunc(f.Text, func(s string) string {
		switch {
		case strings.HasPrefix(s, "edition"):
			return `edition = "2023"`
		case strings.HasPrefix(s, "import"):
			return "import"
		}
		return strings.TrimPrefix(strings.TrimPrefix(s, "export"), "local")
	})
	return parseText(f, false)
}

// Imports returns the names of the files that a Protobuf file imports, or none if it can't be read.
func Imports(f File) []string {
	defer func() { _ = recover() }() // Parse reports it
	d, _ := parseFlawedFile(f)
	return d.GetDependency()
}

// parseProtobuf resolves names itself, and leaves types that no file defines Unknown. The library's linker would need every
// import, including those for options, which registries and jobs seldom have.
func parseProtobuf(files []File) ([]*Type, error) {
	l := linker{named: maps.Clone(knownTypes())}
	top, err := l.link(files)
	for _, m := range l.messages {
		m.t.annotateMessage(knownTypes()[m.t.Name])
	}
	return top, err
}

// link returns the top-level messages of the last file.
func (l *linker) link(files []File) (top []*Type, err error) {
	tops := make(map[string][]*Type)
	for _, f := range files {
		d, err := parseFlawedFile(f)
		if err != nil {
			return nil, err
		}
		in := fileTraits{text: descriptorOf(f) == nil, explicit: d.GetSyntax() != "proto3" && presence(d.GetOptions()) != "IMPLICIT"}
		top = l.declare(d.GetPackage(), d.GetMessageType(), d.GetEnumType(), in)
		// For Java's clients a file that only passes on another has that one's messages.
		if public := d.GetPublicDependency(); top == nil && len(public) == 1 && uint(public[0]) < uint(len(d.GetDependency())) {
			top = tops[d.GetDependency()[public[0]]]
		}
		tops[f.Name] = top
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
	return spelledOption(of, "features", "field_presence")
}

// spelledOption returns the identifier that a text gives as the value of an option.
func spelledOption(of options, name ...string) string {
	same := func(p *descriptorpb.UninterpretedOption_NamePart, name string) bool { return p.GetNamePart() == name }
	for _, o := range of.GetUninterpretedOption() {
		if slices.EqualFunc(o.GetName(), name, same) {
			return o.GetIdentifierValue()
		}
	}
	return ""
}

type linker struct {
	named    map[string]*Type
	messages []declared
}

// fileTraits is what holds for all messages of a file.
type fileTraits struct {
	text     bool // it is no descriptor
	explicit bool // it distinguishes unset fields from zero values
}

type declared struct {
	*descriptorpb.DescriptorProto
	fileTraits
	t *Type
}

func (l *linker) declare(scope string, messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto, in fileTraits) (out []*Type) {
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
		l.messages = append(l.messages, declared{m, in, t})
		t.Nested = l.declare(t.Name, m.GetNestedType(), m.GetEnumType(), in)
		if m.GetOptions().GetMapEntry() {
			t.Kind, t.implied = Map, in.text
		} else if spelledOption(m.GetOptions(), "map_entry") == "true" { // as Confluent's registry has printed maps
			t.Kind = Map
		}
		out = append(out, t)
	}
	return out
}

// scalarKinds are the kinds by the numbers of descriptorpb.FieldDescriptorProto_Type.
var scalarKinds = map[descriptorpb.FieldDescriptorProto_Type]Kind{1: Double, 2: Float, 3: Long, 4: Uint64, 5: Int, 6: Fixed64, 7: Fixed32, 8: Bool,
	9: String, 12: Bytes, 13: Uint32, 15: Sfixed32, 16: Sfixed64, 17: Sint32, 18: Sint64}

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
