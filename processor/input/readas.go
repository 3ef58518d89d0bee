package input

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/plan"
)

// foreignColumns returns those columns of an input's ReadAs that some paths read, within the envelopes that the paths lead through.
func foreignColumns(in *plan.Input, paths [][]string) []recordformat.Declared {
	within := func(name string, parts []recordformat.Declared) recordformat.Declared {
		return recordformat.Declared{Name: name, Type: recordformat.Columns, Parts: parts}
	}
	columns := in.Reading.As.Types
	if in.Envelope != plan.NoEnvelope {
		columns = []recordformat.Declared{within("before", columns), within("after", columns)}
	}
	if !slices.ContainsFunc(columns, func(c recordformat.Declared) bool { return c.Name == Payload }) {
		columns = append(slices.Clip(columns), within(Payload, columns))
	}
	return columnsOn(paths, columns)
}

// columnsOn returns the columns that some paths lead to or into. A row keeps all its members, since each can make it null.
func columnsOn(paths [][]string, columns []recordformat.Declared) (read []recordformat.Declared) {
	for _, c := range columns {
		own := lists.Filter(paths, func(p []string) bool { return len(p) > 0 && p[0] == c.Name })
		if c.Type == recordformat.Columns {
			c.Parts = columnsOn(lists.Map(own, func(p []string) []string { return p[1:] }), c.Parts)
		}
		if len(own) > 0 {
			read = append(read, c)
		}
	}
	return read
}

// ReadingOfKeys returns how the keys of an input's records are read, as the values of another input.
func ReadingOfKeys(of *plan.Reading) plan.Reading {
	key := plan.Reading{Framed: of.Framed, Mistyped: of.Mistyped, As: plan.ReadAs{Value: of.As.Key, Instants: of.As.Instants, SignedZeros: of.As.SignedZeros}}
	for _, c := range of.As.Types {
		inKey := of.InKey(c.Name)
		c.Name = cmp.Or(inKey, c.Name)
		i := slices.IndexFunc(key.As.Types, func(other recordformat.Declared) bool { return other.Name == c.Name })
		switch {
		case c.Name == Payload: // in a key that is Kafka Connect's
		case i < 0:
			key.As.Types = append(key.As.Types, c)
		case inKey != "": // the value has a field of the same name
			key.As.Types[i] = c
		}
	}
	return key
}

// columnsOfValue returns the columns of a ReadAs that are not read from the record's key.
func columnsOfValue(r *plan.Reading) []recordformat.Declared {
	return lists.Filter(r.As.Types, func(c recordformat.Declared) bool { return r.InKey(c.Name) == "" })
}
