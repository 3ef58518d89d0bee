package transpile

import (
	"math"
	"slices"
	"unicode/utf8"

	"github.com/watershed-db/watershed/processor/sql"
)

// unbounded is the length of a STRING.
const unbounded = math.MaxInt32

// length is what CHAR(n) or VARCHAR(n) declares. Flink does not hold records to it, and yet skips a cast that it would make needless.
type length struct {
	most     int  // 0 if nothing is declared
	padded   bool // CHAR
	inferred bool // the text is computed, and Flink gives it this length or more
}

func lengthOf(written sql.Type) length {
	l := length{most: unbounded, padded: written.Name == "char" || written.Name == "character"}
	if written.Args != nil {
		l.most = written.Args[0]
	} else if l.padded {
		l.most = 1
	}
	return l
}

// computedLength returns that of the text which a node computes from some operands.
func computedLength(e sql.Expr, operands []Type) length {
	switch e := e.(type) {
	case *sql.Binary:
		return joinedLength(operands, e.X, e.Y)
	case *sql.Case:
		return inferredLength(slices.Max, operands...)
	case *sql.Call:
		switch e.Name {
		case "concat":
			return joinedLength(operands, e.Args...)
		case "concat_ws", "coalesce", "ifnull", "if":
			return inferredLength(slices.Max, operands...)
		}
	}
	return inferredLength(slices.Min, operands...) // TRIM and others have the type of one operand
}

// joinedLength returns that of some texts in a row.
func joinedLength(operands []Type, parts ...sql.Expr) length {
	return inferredLength(func(lengths []int) (sum int) {
		for _, n := range lengths {
			sum += n
		}
		for _, part := range parts {
			s, _ := written(Typed{Expr: part})
			sum += utf8.RuneCountInString(s)
		}
		return min(sum, unbounded)
	}, operands...)
}

// inferredLength combines the lengths that some operands declare.
func inferredLength(combine func([]int) int, operands ...Type) (l length) {
	var declared []int
	for _, t := range operands {
		if t.length.most > 0 {
			declared = append(declared, t.length.most)
		}
		l.padded = l.padded || t.length.padded
	}
	if declared != nil {
		l.most = combine(declared)
		l.inferred = true
	}
	return l
}

// flinkLength returns what Flink's cast makes of x, which is fitted if the cast is not skipped.
func flinkLength(x, fitted Typed) Typed {
	switch from, to := x.Type.length, fitted.Type.length; {
	case from.most == 0, from.most > to.most, to.padded && !from.padded:
	case from.inferred:
		return guarded(fitted, fill(x.Expr, booleanType, "$1 <> $2", x, fitted), "Flink may skip this cast: cast its column to STRING")
	case !to.padded || from.most == to.most:
		return Typed{x.Expr, fitted.Type}
	}
	return fitted
}
