package decode

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/schema"
)

// avroPlan reads one value of a writer's type as a reader's type has it, by Avro's rules of schema resolution.
type avroPlan struct {
	writer, reader *schema.Type
	want           *schema.Want // nil: the value is skipped
	misfit         error        // a record that has this value is invalid

	parts    []*avroPlan // by the writer's fields or branches, by the wanted members of a map, or the one of an array's elements
	defaults []avroDefault
	symbols  []string  // by the writer's: the reader's, or "" where it has none
	slots    []int     // of a map's value: all that it fills
	units    timeUnits // of an int or long
}

// avroDefault is a wanted field that the writer lacks.
type avroDefault struct {
	value []byte
	plan  *avroPlan
}

// avroPlans makes the plans for one writer's schema.
type avroPlans struct {
	made   map[avroPlace]*avroPlan // unions can lead to one type on very many ways
	remark *Remark
}

type avroPlace struct {
	writer, reader *schema.Type
	want           *schema.Want
}

func (all *avroPlans) plan(writer, reader *schema.Type, want *schema.Want) *avroPlan {
	place := avroPlace{writer, reader, want}
	if p := all.made[place]; p != nil {
		return p
	}
	p := &avroPlan{writer: writer, want: want}
	all.made[place] = p
	if writer.Kind == schema.Union {
		for _, b := range writer.Branches {
			p.parts = append(p.parts, all.plan(b, reader, want))
		}
		return p
	}
	p.reader = resolve(writer, reader)
	switch {
	case p.reader == nil:
		p.misfit = misfit(want, writer, reader)
	case writer.Logical == schema.BrokenDecimal && want.Slot >= 0:
		p.misfit = fmt.Errorf("field %s is a %s", want.Path, writer.Logical)
	case (writer.Kind == schema.Int || writer.Kind == schema.Long) && want.Slot >= 0:
		p.units = newTimeUnits(writer.Logical, p.reader.Logical)
		if p.units.result != "" {
			all.remark = all.remark.withUnit(want.Slot, p.units.result)
		}
	case writer.Kind == schema.Record:
		all.record(p)
	case writer.Kind == schema.Array && want.Item != nil && want.Item.Nothing():
		p.parts = []*avroPlan{{writer: writer.Items}}
	case writer.Kind == schema.Array && want.Item != nil:
		p.parts = []*avroPlan{all.plan(writer.Items, p.reader.Items, want.Item)}
	case writer.Kind == schema.Map:
		for _, m := range want.Members {
			value := all.plan(writer.Items, p.reader.Items, m)
			value.slots = m.Slots()
			p.parts = append(p.parts, value)
		}
	case writer.Kind == schema.Enum:
		known := make(map[string]bool, len(p.reader.Symbols))
		for _, symbol := range p.reader.Symbols {
			known[symbol] = true
		}
		for _, symbol := range writer.Symbols {
			if !known[symbol] {
				symbol = p.reader.Fallback
			}
			p.symbols = append(p.symbols, symbol)
		}
	}
	return p
}

func (all *avroPlans) record(p *avroPlan) {
	p.parts = make([]*avroPlan, len(p.writer.Fields))
	for i, f := range p.writer.Fields {
		p.parts[i] = &avroPlan{writer: f.Type}
	}
	for _, m := range p.want.Members {
		f := p.reader.Field(m.Name)
		if f == nil {
			continue
		}
		i := slices.IndexFunc(p.writer.Fields, func(w schema.Field) bool { return w.Name == f.Name })
		if i < 0 {
			i = slices.IndexFunc(p.writer.Fields, func(w schema.Field) bool { return slices.Contains(f.Aliases, w.Name) })
		}
		switch {
		case i >= 0 && p.parts[i].want != nil:
			p.misfit = fmt.Errorf("field %s of the record's schema matches both %s and %s of the job's schema, by name or alias: change the job's aliases so that only one field matches", p.writer.Fields[i].Name, p.parts[i].want.Path, m.Path)
		case i >= 0:
			p.parts[i] = all.plan(p.writer.Fields[i].Type, f.Type, m)
		case f.Default == nil:
			p.misfit = fmt.Errorf("field %s is missing, and has no default in the job's schema", m.Path)
		default:
			value, err := f.Default()
			if err != nil {
				p.misfit = fmt.Errorf("field %s is missing, and its default in the job's schema is wrong: %w", m.Path, err)
			}
			p.defaults = append(p.defaults, avroDefault{value, all.plan(f.Type, f.Type, m)})
		}
	}
}

// resolve returns the reader's type, or the branch of it, that reads a writer's type that is not a union. It is nil if there is none.
func resolve(writer, reader *schema.Type) *schema.Type {
	branches := reader.Branches
	if reader.Kind != schema.Union {
		branches = []*schema.Type{reader}
	}
	for _, fits := range []func(*schema.Type) bool{
		func(r *schema.Type) bool { return r.Kind == writer.Kind && r.Name == writer.Name },
		func(r *schema.Type) bool { return r.Kind == writer.Kind && r.Answers(writer) },
		func(r *schema.Type) bool { return slices.Contains(promotions[writer.Kind], r.Kind) },
	} {
		for _, r := range branches {
			if fits(r) && r.Size == writer.Size && compatibleLogical(writer.Logical, r.Logical) {
				return r
			}
		}
	}
	return nil
}

var promotions = map[schema.Kind][]schema.Kind{
	schema.Int: {schema.Long, schema.Float, schema.Double}, schema.Long: {schema.Float, schema.Double}, schema.Float: {schema.Double},
	schema.String: {schema.Bytes}, schema.Bytes: {schema.String},
}

// compatibleLogical reports whether values of a writer's logical type can be read as a reader's. A plain number or plain bytes can stand for either, as
// registries allow, except a decimal: its scale would be a guess.
func compatibleLogical(writer, reader schema.Logical) bool {
	if writer.IsDecimal() || reader.IsDecimal() {
		return writer.IsDecimal() && reader.IsDecimal()
	}
	days := func(l schema.Logical) bool { return l == schema.Date || l == schema.Days }
	from := writer.Unit().From
	return writer == reader || writer == "" || reader == "" || days(writer) && days(reader) || from != 0 && from == reader.Unit().From
}
