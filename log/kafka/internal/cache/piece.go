package cache

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/bypass"
)

// Part is a large batch, which each reader parses for itself, or the parsed records of small ones.
type Part struct {
	Batch   bypass.Records
	Records []log.Record
	Next    int64 // the offset after it
}

// piece is what one fetch has brought of a run. Its Answer never changes.
type piece struct {
	Answer
	from   int64 // the offset that was asked for
	before int64 // the run's bytes before it
	run    *run  // nil once it is dropped
	fetch  *fetch
	after  *piece
}

// place is how far a piece was read.
type place struct {
	rest  Part // of the part that is open
	begun int  // parts
}

func (at *place) partIsRead() bool { return len(at.rest.Records) == 0 && !at.rest.Batch.More() }

// read appends the piece's next records to out, until it has limit. It skips those below from.
func (at *place) read(p *piece, out []log.Record, headers *[]crdt.Header, from int64, limit int) (_ []log.Record, done bool, err error) {
	for len(out) < limit && err == nil {
		switch {
		case at.rest.Batch.More():
			out, err = at.rest.Batch.Append(out, headers, from, limit)
		case len(at.rest.Records) > 0:
			rest := at.rest.Records
			if rest[0].Offset < from {
				i, _ := slices.BinarySearchFunc(rest, from, func(r log.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
				rest = rest[i:]
			}
			n := min(len(rest), limit-len(out))
			out, at.rest.Records = append(out, rest[:n]...), rest[n:]
		case at.begun == len(p.Parts):
			return out, true, nil
		default:
			if part := p.Parts[at.begun]; part.Next > from {
				at.rest = part
			}
			at.begun++
		}
	}
	return out, err == nil && at.partIsRead() && at.begun == len(p.Parts), err
}

// has reports whether the piece has the record before a position.
func (p *piece) has(pos log.Position) bool {
	found, _, _ := new(place).read(p, nil, new([]crdt.Header), pos.Offset-1, 1)
	return len(found) == 1 && found[0].Offset == pos.Offset-1 && found[0].Hash(new(crdt.Hasher)) == pos.Last
}
