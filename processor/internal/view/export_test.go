package view

// The doubts that tests expect.
const (
	KeyMoves      = keyMoves
	NoBefore      = noBefore
	PartialBefore = partialBefore
	WhereMoves    = whereMoves
)
