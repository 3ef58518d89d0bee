package table

import (
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// Bounds of a TTL. A value that lived less than a second could expire before anyone read it. The maximum is a hundred
// years.
const (
	minTTL = int64(time.Second / time.Millisecond)
	maxTTL = int64(36500 * 24 * time.Hour / time.Millisecond)
)

// Parse reads and checks a table's file. filename is only used to prefix messages. The error is a strict.ErrorList:
// everything that is wrong, each with its line and column.
func Parse(filename string, src []byte) (Def, error) {
	p := &parser{Reader: strict.Reader{File: filename}, def: Def{MaxBytes: defaultValueBytes}}
	if root := p.Root(src, MaxFileBytes, "table", "name and type"); root != nil {
		p.root(root)
	}
	if len(p.Errs) > 0 {
		p.NoteSpaces()
		return Def{}, p.Errs.Sorted()
	}
	return p.def, nil
}

// parser fills a Def from the nodes of a file.
type parser struct {
	strict.Reader
	def Def
}

func (p *parser) root(root *yaml.Node) {
	m := p.Fields(root, "the table", "name", "type", "durability", "ttl", "value", "parts")
	if root.Kind != yaml.MappingNode {
		return
	}
	if n, ok := p.Need(root, m, "the table", "name", strict.NameExpected); ok {
		p.def.Name = p.Name(n, "name")
	}
	const typeExpected = "owned, counter, updown, register, set or lww-set"
	if n, ok := p.Need(root, m, "the table", "type", typeExpected); ok {
		if s, ok := p.Choice(n, "type", typeNames...); ok {
			p.def.Type, _ = parseType(s)
		}
	}
	p.owned(root, m)
	if v := m["value"]; v.Given() {
		p.value(v.Value)
	}
	if f := m["parts"]; f.Given() {
		p.parts(f)
	}
}

func (p *parser) parts(f strict.Pair) {
	if p.def.Type.Valid() && !p.def.Type.set() {
		p.Fail(f.Key, "parts with type set or lww-set only", "a table of type %s has no %q", p.def.Type, "parts")
		return
	}
	n, _ := p.Whole(f.Value, "parts", 2, MaxParts)
	p.def.Parts = int(n)
}

// owned reads what only an owned table has.
func (p *parser) owned(root *yaml.Node, m map[string]strict.Pair) {
	for _, name := range []string{"durability", "ttl"} {
		if f := m[name]; f.Given() && p.def.Type.Valid() && p.def.Type != Owned {
			p.Fail(f.Key, name+" with type owned only", "a table of type %s has no %q", p.def.Type, name)
			return
		}
	}
	if t := m["ttl"]; t.Given() {
		p.def.TTL, _ = p.Duration(t.Value, "ttl", minTTL)
	}
	if d := m["durability"]; d.Given() {
		switch s, _ := p.Choice(d.Value, "durability", "quorum", "region"); s {
		case "quorum":
			p.def.Durability = Quorum
		case "region":
			p.def.Durability = Region
		}
	} else if p.def.Type == Owned {
		p.Need(root, m, "an owned table", "durability", "quorum, or region")
	}
}

func (p *parser) value(n *yaml.Node) {
	m := p.Fields(n, "value", "max_bytes")
	if n.Kind != yaml.MappingNode {
		return
	}
	if b, ok := p.Need(n, m, "value", "max_bytes", "a number of bytes"); ok {
		most, _ := p.Whole(b, "value.max_bytes", 1, MaxValueBytes)
		p.def.MaxBytes = int(most)
	}
}
