package job

import (
	"cmp"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	maxNulls = 100
	maxSkip  = 10_000
)

// csv reads how a source writes its records.
func (p *parser) csv(m map[string]strict.Pair, what string, in *plan.Input) {
	in.CSV.Skip = -1
	c := m["csv"]
	if !c.Given() {
		return
	}
	what += ".csv"
	if in.Format != recordformat.CSV && in.Format != 0 {
		p.Fail(c.Key, "csv with "+p.sourceMap.Say("format: csv")+" only", "%s is not supported for a %s source", what, in.Format)
		return
	}
	o := &in.CSV
	cm := p.Fields(c.Value, what, "separator", "decimal", "thousands", "nulls", "encoding", "skip", "escape", "quotes")
	o.Separator = p.character(cm["separator"], what+".separator", `a character such as ";", or "\t" for a tab`)
	o.Decimal = p.character(cm["decimal"], what+".decimal", `"." or ","`)
	o.Escape = p.character(cm["escape"], what+".escape", `a character such as '\'`)
	if s := cm["separator"]; s.Given() && strings.IndexByte("\"\n\r .-+0123456789", o.Separator) >= 0 && o.Separator != 0 {
		p.Fail(s.Value, `a character such as ";", or "\t" for a tab`, "%s.separator is %q, which can also occur inside fields", what, o.Separator)
	}
	if d := cm["decimal"]; d.Given() && o.Decimal != 0 && o.Decimal != '.' && o.Decimal != ',' {
		p.Fail(d.Value, `"." or ","`, "%s.decimal is %q", what, o.Decimal)
	}
	if t := cm["thousands"]; t.Given() {
		const expected = `what separates thousands: ",", ".", "'", "_" or " "`
		if s, ok := p.Text(t.Value, what+".thousands", expected); ok {
			if _, err := crdt.ParseNotation(string(rune(cmp.Or(o.Decimal, '.'))), s); err != nil || s == "" {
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

func (p *parser) nulls(m strict.Pair, what string, o *plan.CSVOptions) {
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
