package drill

// Ack is what a writer knows of a write.
type Ack byte

// What a writer can know.
const (
	Acknowledged Ack = iota
	Unknown          // it may have been taken
	Refused          // it was not taken
	Differs          // it expected another value; in a drill it had already been applied, and the retry was not recognised as the same write
)

// Place of a write, as it was read back in the end.
const (
	Present  byte = 1 << iota // it is there
	InLedger                  // a divergence ledger lists it
)

// Count counts the writes of one kind by outcome.
type Count struct {
	Kind         string `json:"kind"`
	Written      int    `json:"written"` // tried
	Acknowledged int    `json:"acknowledged"`
	Unknown      int    `json:"unknown"`
	Refused      int    `json:"refused"`
	Lost         int    `json:"lost"`
	Doubled      int    `json:"doubled"`
	Diverged     int    `json:"diverged"`
}

// Values counts writes that each have a key of their own. found says where each was found; it is as long as outcomes.
func (c *Count) Values(acks []Ack, found []byte) {
	for i, o := range acks {
		at := found[i]
		c.note(o)
		if at&InLedger != 0 {
			c.Diverged++
		}
		switch {
		case o == Acknowledged && at == 0:
			c.Lost++
		case o == Differs, o == Refused && at&Present != 0:
			c.Doubled++
		}
	}
}

func (c *Count) note(o Ack) {
	c.Written++
	switch o {
	case Acknowledged:
		c.Acknowledged++
	case Unknown:
		c.Unknown++
	case Refused:
		c.Refused++
	}
}

// Total is what a region has read of a number that each of a writer's writes adds one to.
type Total struct {
	All      int
	Distinct int // of them, where it can tell them apart; else negative
}

// Sum counts the writes of a writer by the totals of all regions: the worst of them says what is wrong.
func (c *Count) Sum(acks []Ack, totals []Total) {
	before := *c
	for _, o := range acks {
		c.note(o)
	}
	sure, maybe := c.Acknowledged-before.Acknowledged, c.Unknown-before.Unknown
	lost, doubled := 0, 0
	for _, t := range totals {
		if t.Distinct < 0 {
			t.Distinct = min(t.All, sure+maybe)
		}
		lost, doubled = max(lost, sure-t.Distinct), max(doubled, t.All-t.Distinct)
	}
	c.Lost, c.Doubled = c.Lost+lost, c.Doubled+doubled
}
