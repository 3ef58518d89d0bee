package meaning

import "github.com/watershed-db/watershed/processor/sql"

// length is what CHAR(n) or VARCHAR(n) declares. Flink does not hold records to it, and yet skips a cast that it would make needless.
type length struct {
	most     int  // 0 if nothing is declared
	padded   bool // CHAR
	inferred bool // the text is computed from one of this length, and its own is not known
}

func lengthOf(written sql.Type) length {
	l := length{padded: written.Name == "char" || written.Name == "character"}
	if written.Args != nil {
		l.most = written.Args[0]
	} else if l.padded {
		l.most = 1
	}
	return l
}

// inferredLength returns that of a text which is computed from some operands.
func inferredLength(operands ...Type) (l length) {
	for _, t := range operands {
		if own := t.length; own.most > 0 && (l.most == 0 || own.most < l.most) {
			l.most = own.most
		}
		l.padded = l.padded || t.length.padded
	}
	l.inferred = l.most > 0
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
