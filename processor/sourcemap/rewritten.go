package sourcemap

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// Rewritten returns the text of a job file's tree that was edited, with the map moved to its new places. The nodes that were read
// have their places in the file that m is of, and those that were added have none. limit is as for Attach.
func (m *Map) Rewritten(root *yaml.Node, limit int) ([]byte, error) {
	text, err := yaml.Marshal(root)
	if m == nil || err != nil {
		return text, err
	}
	var written yaml.Node
	if err := yaml.Unmarshal(text, &written); err != nil {
		return nil, err
	}
	moves := movesOf(root, written.Content[0], nil)
	moved := *m
	moved.Marks = slices.Clone(m.Marks)
	for i, mark := range moved.Marks {
		at, _ := slices.BinarySearchFunc(moves, mark.At, func(x move, at Place) int { return slices.Compare(x.from[:], at[:]) })
		moved.Marks[i].At = moves[min(at, len(moves)-1)].to
	}
	return moved.Attach(text, limit), nil
}

type move struct{ from, to Place }

// movesOf appends where each node of a tree has gone, in the order of the file.
func movesOf(from, to *yaml.Node, moves []move) []move {
	if from.Line > 0 {
		moves = append(moves, move{Place{from.Line, from.Column}, Place{to.Line, to.Column}})
	}
	for i, part := range from.Content {
		moves = movesOf(part, to.Content[i], moves)
	}
	return moves
}
