package draft

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/money"
)

// maxMoneyPlaces is the most places that an amount of money has. One with more was computed in floats.
const maxMoneyPlaces = 8

func (p profile) namedLikeMoney() bool {
	return money.IsName(p.name()) || p.namedLike([]string{"total"})
}

// moneyPlaces returns the places of a decimal that holds all of the field's amounts, or 0 if it has no money with fractions.
func (p profile) moneyPlaces() int {
	if !p.namedLikeMoney() || !p.numeric() || p.floats+p.spelled == 0 {
		return 0
	}
	places := 2
	for _, v := range p.values {
		if v.Kind() == crdt.KindText {
			v, _ = crdt.ParseNumber(v.Text()) // the field is numeric
		}
		if v.Kind() == crdt.KindFloat {
			_, fraction, _ := strings.Cut(strconv.FormatFloat(v.Float(), 'f', -1, 64), ".")
			places = max(places, len(fraction))
		}
	}
	if places > maxMoneyPlaces {
		return 0
	}
	return places
}

// number returns the expression of a numeric field's value. The columns of CSV, and the numbers of a schema, have their types already.
func (s *Sample) number(p profile) string {
	untyped := s.Format == "json" || p.texts > 0
	switch places := p.moneyPlaces(); {
	case untyped && places > 0:
		return fmt.Sprintf("decimal(%s, %d)", p.expression(), places)
	case p.texts > 0, untyped && p.floats > 0 && p.namedLikeMoney():
		return "float(" + p.expression() + ")"
	}
	return p.expression()
}
