package job

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
)

// CSVOptions say how a CSV source writes its records. Options that are not given are detected in a file, and follow RFC
// 4180 in a topic.
type CSVOptions struct {
	Separator byte // 0 where it is not given
	Decimal   byte // 0 where it is not given
	Thousands rune // 0 for none
	Nulls     []string
	Encoding  string // "" where it is not given
	Skip      int    // lines before a file's header; -1 where it is not given
	Escape    byte   // 0 for none
	Loose     bool   // quotes: loose
}

// Equal reports whether two sources write their records alike.
func (o *CSVOptions) Equal(other *CSVOptions) bool { return reflect.DeepEqual(o, other) }

// Notation returns how the source writes numbers.
func (o *CSVOptions) Notation() crdt.Notation { return crdt.NewNotation(o.decimal(), o.Thousands) }

func (o *CSVOptions) decimal() byte { return cmp.Or(o.Decimal, '.') }

const (
	maxNulls = 100
	maxSkip  = 10_000
)

// csv reads how a source writes its records.
func (p *parser) csv(m map[string]strict.Pair, what string, in *Input) {
	in.CSV.Skip = -1
	c := m["csv"]
	if !c.Given() {
		return
	}
	what += ".csv"
	if in.Format != CSV && in.Format != 0 {
		p.Fail(c.Key, "csv with format: csv only", "%s of a %s source", what, in.Format)
		return
	}
	o := &in.CSV
	cm := p.Fields(c.Value, what, "separator", "decimal", "thousands", "nulls", "encoding", "skip", "escape", "quotes")
	o.Separator = p.character(cm["separator"], what+".separator", `a character such as ";", or "\t" for a tab`)
	o.Decimal = p.character(cm["decimal"], what+".decimal", `"." or ","`)
	o.Escape = p.character(cm["escape"], what+".escape", `a character such as '\'`)
	if s := cm["separator"]; s.Given() && strings.IndexByte("\"\n\r .-+0123456789", o.Separator) >= 0 && o.Separator != 0 {
		p.Fail(s.Value, `a character such as ";", or "\t" for a tab`, "%s.separator is %q, which stands in fields", what, o.Separator)
	}
	if d := cm["decimal"]; d.Given() && o.Decimal != 0 && o.Decimal != '.' && o.Decimal != ',' {
		p.Fail(d.Value, `"." or ","`, "%s.decimal is %q", what, o.Decimal)
	}
	if t := cm["thousands"]; t.Given() {
		const expected = `what separates thousands: ",", ".", "'", "_" or " "`
		if s, ok := p.Text(t.Value, what+".thousands", expected); ok {
			if _, err := crdt.ParseNotation(string(rune(o.decimal())), s); err != nil || s == "" {
				p.Fail(t.Value, expected+", other than the decimal character", "%s.thousands is %q", what, strict.Shorten(s))
			} else {
				o.Thousands = []rune(s)[0]
			}
		}
	}
	p.nulls(cm["nulls"], what+".nulls", o)
	if e := cm["encoding"]; e.Given() {
		if s, ok := p.Text(e.Value, what+".encoding", "a name such as windows-1252 or utf-16"); ok {
			if _, err := htmlindex.Get(s); err != nil {
				p.Fail(e.Value, "a name such as windows-1252, iso-8859-15, utf-16le or shift_jis", "%s.encoding is %q", what, strict.Shorten(s))
			}
			o.Encoding = s
		}
	}
	if s := cm["skip"]; s.Given() {
		n, _ := p.Whole(s.Value, what+".skip (lines before the header)", 0, maxSkip)
		o.Skip = int(n)
	}
	o.Loose = p.choice(cm["quotes"], what+".quotes", "strict", "loose") == "loose"
}

// character reads a member that is one ASCII character.
func (p *parser) character(m strict.Pair, what, expected string) byte {
	if !m.Given() {
		return 0
	}
	s, ok := p.Text(m.Value, what, expected)
	if s == `\t` {
		s = "\t"
	}
	switch {
	case !ok:
	case len(s) != 1 || s[0] >= 0x80:
		p.Fail(m.Value, expected, "%s is %q", what, strict.Shorten(s))
	default:
		return s[0]
	}
	return 0
}

func (p *parser) nulls(m strict.Pair, what string, o *CSVOptions) {
	if !m.Given() {
		return
	}
	const expected = `a list of texts that stand for null, such as ["NULL", '\N', "n/a"]`
	for i, item := range p.Items(m.Value, what, expected) {
		if i == maxNulls {
			p.Fail(item, "", "more than %d nulls", maxNulls)
			return
		}
		if item.Kind != yaml.ScalarNode { // NULL, ~ and -99 without quotes mean what is written
			p.Fail(item, expected, "%s is %s", what, strict.KindOf(item))
			continue
		}
		o.Nulls = append(o.Nulls, item.Value)
	}
}

// items tells what is declared, in a form that does not depend on how it is written; nothing where nothing is.
func (o *CSVOptions) items(prefix string, meaning func(name, format string, args ...any)) {
	for _, it := range []struct {
		name  string
		given bool
		value any
	}{
		{"separator", o.Separator != 0, o.Separator}, {"decimal", o.Decimal != 0, o.Decimal}, {"thousands", o.Thousands != 0, o.Thousands},
		{"nulls", o.Nulls != nil, fmt.Sprintf("%q", slices.Compact(slices.Sorted(slices.Values(o.Nulls))))},
		{"encoding", o.Encoding != "", o.Encoding}, {"escape", o.Escape != 0, o.Escape}, {"quotes", o.Loose, "loose"},
	} {
		if it.given {
			meaning(prefix+"csv."+it.name, "%v", it.value)
		}
	}
}
