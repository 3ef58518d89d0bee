package decode

import (
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
)

// template is all that stood between the values of a valid record: braces, names, commas and spaces. Another record with the same bytes between
// valid values is valid too, and has the wanted fields at the same pieces. It is a cache: where a record differs, the scanner begins again and
// decides, so no result and no message depends on it.
type template struct {
	pieces []piece
	values []pieceValue // by piece
	wanted []wantedPiece
	opaque int    // bytes of the last record that the scanner took in follow's place
	credit int    // rises with each record that fits, and falls with each that does not
	pause  int    // records to go until the next template is learned
	paused int    // how long the last pause was
	padded []byte // a copy of a record that ends too near the end of a page
}

// piece is up to 32 bytes of a template's text, and what follows them. follow reads and writes it.
type piece struct {
	text [32]byte
	mask uint32 // a bit for each byte of text that counts
	size uint32
	then uint8
	// Of a wanted value in the last record.
	found  uint8 // foundText, foundOther, or the places of a number
	start  uint32
	number int64 // a number's digits, or where a text ends
	// Of any value: the last one's length, and how many more must have it until follow relies on it.
	length, doubt uint32
}

// pieceValue is what the scanner needs for the value after a piece.
type pieceValue struct {
	node  *node
	depth int
}

type wantedPiece struct {
	piece, slot int
	digits      bool // as in its node
}

// What follows a piece's text.
const (
	thenValue = iota
	thenWanted
	thenText
	thenEnd
)

const (
	foundText  = 16
	foundOther = 17 // the scanner has put it into the row

	pieceShift = 6 // a piece has 1<<pieceShift bytes
	firstDoubt = 64
	maxPieces  = 512
	overRead   = 64
	leastPage  = 4096
	// smallRecord bounds the records that are learned from, copied, or scanned twice.
	smallRecord = 16 << 10

	// A template is dropped when more records differ than fit, and sooner if they waste the scanner's time. Pauses double
	// while no template pays off.
	maxCredit, firstCredit, wasteCost = 64, 4, 16
	firstPause, maxPause              = 8, 2048
)

var _ [1 << pieceShift]byte = [unsafe.Sizeof(piece{})]byte{}

// byTemplate fills the row if the record fits the template, and reports whether it does.
func (d *JSON) byTemplate(b []byte) bool {
	t := &d.template
	from := unsafe.SliceData(b)
	t.opaque = 0
	if len(b) == 0 {
		return false
	}
	// Memory is mapped by the page, so what lies behind the record in its last page can be loaded. It never makes a record fit.
	if uintptr(unsafe.Pointer(&b[len(b)-1]))%leastPage >= leastPage-overRead {
		if len(b) > smallRecord {
			return false
		}
		t.padded = append(append(t.padded[:0], b...), make([]byte, overRead)...)
		from = &t.padded[0]
	}
	for k, at := 0, 0; ; k++ {
		if k, at = follow(&t.pieces[0], k, from, len(b), at); at < 0 {
			return false
		}
		if k == len(t.pieces)-1 {
			if at != len(b) {
				return false
			}
			break
		}
		if len(b) > smallRecord {
			return false
		}
		t.pieces[k].found = foundOther
		end := d.value(b, at, t.values[k].node, t.values[k].depth)
		if end < 0 {
			return false
		}
		t.opaque, at = t.opaque+end-at, end
	}
	for _, w := range t.wanted {
		switch s := &t.pieces[w.piece]; s.found {
		case 0:
			d.row.set(w.slot, crdt.Int(s.number))
		case foundText:
			d.row.set(w.slot, crdt.Text(borrow(b[s.start:s.number])))
		case foundOther:
		default:
			if w.digits {
				d.row.Values[w.slot], d.row.States[w.slot] = crdt.DecimalOf(s.number, int(s.found)), Digits
			} else {
				d.row.set(w.slot, crdt.Float(crdt.Decimal(s.number, int(s.found))))
			}
		}
	}
	return true
}

// fitted counts a record that fitted.
func (t *template) fitted() {
	t.credit++
	if t.credit >= maxCredit {
		t.credit, t.paused = maxCredit, 0
	}
}

// missed counts a record of that size that did not fit.
func (t *template) missed(size int) {
	t.credit -= 1 + wasteCost*t.opaque/(size+1)
	if t.credit < 0 {
		t.drop()
	}
}

func (t *template) drop() {
	t.pieces, t.values, t.wanted = t.pieces[:0], t.values[:0], t.wanted[:0]
	t.paused = min(max(2*t.paused, firstPause), maxPause)
	t.pause = t.paused
}

// scanned hears of a valid record while there is no template, and makes one of it if the pause is over.
func (d *JSON) scanned(b []byte) {
	t := &d.template
	t.pause--
	if t.pause >= 0 || !hasVectors || len(b) > smallRecord {
		return
	}
	l := templateBuilder{d: d, b: b}
	l.object(skipSpace(b, 0)+1, &d.root, 1)
	l.cut(len(b), thenEnd, pieceValue{})
	t.credit = firstCredit
	if len(t.pieces) > maxPieces {
		t.drop()
	}
}

// templateBuilder makes the template of a valid record.
type templateBuilder struct {
	d    *JSON
	b    []byte
	done int // up to where the record is in pieces
}

// object takes the object whose brace is before i, and returns where it ends. Objects in it become part of the template, unless they are wanted
// as values. Arrays count as values.
func (l *templateBuilder) object(i int, n *node, depth int) int {
	d, b := l.d, l.b
	for i = skipSpace(b, i); b[i] != '}'; i = skipSpace(b, i) {
		if b[i] == ',' {
			i = skipSpace(b, i+1)
		}
		var next *node
		next, i = d.member(b, i, n, &nameSet{base: len(d.names)})
		i = skipSpace(b, i)
		wanted := next != nil && next.slot >= 0
		if b[i] == '{' && !wanted {
			i = l.object(i+1, next, depth+1)
			continue
		}
		if wanted {
			l.cut(i, thenWanted, pieceValue{next, depth})
			d.template.wanted = append(d.template.wanted, wantedPiece{len(d.template.pieces) - 1, next.slot, next.digits})
		} else {
			l.cut(i, thenValue, pieceValue{next, depth})
		}
		i = d.value(b, i, nil, depth)
		l.done = i
	}
	return i + 1
}

// cut makes pieces of the record up to end.
func (l *templateBuilder) cut(end int, then uint8, v pieceValue) {
	t := &l.d.template
	for l.done < end {
		s := piece{then: thenText, length: 0, doubt: firstDoubt}
		n := copy(s.text[:], l.b[l.done:end])
		s.size, s.mask = uint32(n), uint32(uint64(1)<<n-1)
		l.done += n
		if l.done == end {
			s.then = then
		}
		t.pieces, t.values = append(t.pieces, s), append(t.values, v)
	}
}
