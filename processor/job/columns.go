package job

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

var (
	plainTypes  = plan.TypeNames[plan.Text:plan.Decimal] // those without parameters
	decimalType = regexp.MustCompile(`^decimal\(\s*(?:(\d{1,4})\s*,\s*)?(\d{1,4})\s*\)$`)
)

func typeNamed(name string) plan.Type { return plan.Type(1 + slices.Index(plainTypes, name)) }

// columns reads the declared types of a source's fields. Those of CSV are all the names that its expressions may use.
func (p *parser) columns(c strict.Pair, what string, in *plan.Input, s *scope) {
	if !c.Given() {
		return
	}
	nested := in.Format != recordformat.CSV && in.Format != 0
	joinDecimals(c.Value)
	s.columns, s.types = make(map[string]plan.Column), make(map[string]expr.Type)
	for i, member := range p.Pairs(c.Value, what+".columns", "names and types such as {city: text, fare: float}") {
		if i == MaxColumns {
			p.Fail(member.Key, "", "more than %d columns", MaxColumns)
			break
		}
		column := p.nestedColumn(member, what, 0)
		if n := column.Nested; n != nil && !nested {
			p.Fail(member.Value, "json, avro or protobuf", "csv has no nested fields")
		} else if n != nil && column.Name == allHeaders && (n.Form != plan.MapForm || n.Parts[0].Type != plan.Text) {
			p.Fail(member.Value, "a map of strings", "%s has another type", allHeaders)
		}
		if nested && (slices.Contains(strings.Split(column.Name, "."), "") || ownOf(column.Name) != 0) {
			p.Fail(member.Key, "a field of the record's value, such as fare or user.id", "%s.columns has %q", what, strict.Shorten(column.Name))
		}
		if column.Type != plan.Untyped {
			in.Columns = append(in.Columns, column)
		}
		in.Typed = in.Typed || nested || column.Type == plan.Decimal
		s.columns[column.Name], s.types[column.Name], s.names = column, declaredType(column.Type), append(s.names, column.Name)
	}
	s.typed = in.Typed
	if nested {
		slices.SortFunc(in.Columns, func(a, b plan.Column) int { return strings.Compare(a.Name, b.Name) }) // their order means nothing
	}
	if len(s.names) == 0 {
		s.types = nil // names can't be checked
	}
	if c.Value.Kind == yaml.MappingNode && len(c.Value.Content) == 0 {
		p.Fail(c.Value, "the file's columns, or no columns at all", "%s.columns is empty", what)
	}
}

// joinDecimals mends {a: decimal(12,2)}, which YAML reads as a member with the value "decimal(12" and one with the name "2)".
func joinDecimals(n *yaml.Node) {
	for i := 1; n.Kind == yaml.MappingNode && i+2 < len(n.Content); i += 2 {
		value := n.Content[i]
		if whole := value.Value + "," + n.Content[i+1].Value; n.Content[i+2].Value == "" && decimalType.MatchString(whole) {
			value.Value, n.Content = whole, slices.Delete(n.Content, i+1, i+3)
		}
	}
}

// column reads a name and its type. The type is Untyped if it is wrong.
func (p *parser) column(member strict.Pair, what string) plan.Column {
	c, n := plan.Column{Name: member.Key.Value}, member.Value
	its := "the type of column " + strict.Shorten(c.Name)
	if !strings.HasPrefix(n.Value, plan.Decimal.String()) {
		name, _ := p.Choice(n, its, append(slices.Clip(plainTypes), "decimal(p,s)")...)
		c.Type = typeNamed(name)
		return c
	}
	parts := decimalType.FindStringSubmatch(n.Value)
	if parts != nil {
		c.Precision = plan.NarrowDigits
		c.Scale, _ = strconv.Atoi(parts[2])
		if parts[1] != "" {
			c.Precision, _ = strconv.Atoi(parts[1])
		}
	}
	if c.Precision < max(1, c.Scale) || c.Precision > crdt.MaxDecimalDigits || c.Scale > plan.MaxPrecision {
		expected := fmt.Sprintf("decimal(s) or decimal(p,s), with at most %d places among %d digits", plan.MaxPrecision, crdt.MaxDecimalDigits)
		p.Fail(n, expected, "%s is %q", its, strict.Shorten(n.Value))
		return c
	}
	c.Type = plan.Decimal
	return c
}

// decimalTexts reads how a source writes decimals as texts.
func (p *parser) decimalTexts(m strict.Pair, what string, in *plan.Input) {
	in.Decimals = plan.DecimalTexts(p.choice(m, what+".decimals", string(plan.AsDigits), string(plan.AsBase64)))
	switch {
	case in.Decimals != "" && in.Format == recordformat.CSV:
		p.Fail(m.Key, "decimals with "+p.sourceMap.Say("format: json")+", avro or protobuf only", "%s.decimals is not supported for a csv source", what)
	case in.Decimals == plan.AsBase64 && len(p.Errs) == 0 && !slices.ContainsFunc(in.Columns, func(c plan.Column) bool { return c.Type == plan.Decimal }):
		p.Fail(m.Value, "the scales of the table's decimals, such as "+p.sourceMap.Either("columns: {price: decimal(2)}", "price DECIMAL(12,2)"), "%s.decimals is base64, which has no scale", what)
	}
}

// column returns the declared column of a field, or the zero Column. Both rows in an envelope have the source's columns.
func (s *scope) column(name string) plan.Column {
	if c, ok := s.columns[name]; ok || s.input == nil || !plan.HasImages(s.input.Envelope) {
		return c
	}
	for _, image := range []plan.Image{plan.Before, plan.After} {
		if field, ok := strings.CutPrefix(name, plan.EnvelopePrefix+string(image)+"."); ok {
			return s.columns[field]
		}
	}
	return plan.Column{}
}

// columnType is typeOf for a field that may have a declared column.
func columnType(in *plan.Input, f plan.Field) (t expr.Type, problem string) {
	if f.Nested != nil {
		return nestedType(in, f)
	}
	t, problem = typeOf(in, f)
	if problem != "" || f.Type == plan.Untyped {
		return t, problem
	}
	takes := declaredType(f.Type) &^ expr.Null
	if f.Type == plan.Decimal {
		takes |= expr.Text
	}
	if f.Type == plan.Boolean && in.OfDatabase && plan.HasImages(in.Envelope) {
		takes |= expr.Number
	}
	if t&takes == 0 {
		return 0, fmt.Sprintf("%s is %s in the schema, and %s in columns", f.Name, t, f.Type)
	}
	return declaredType(f.Type), ""
}
