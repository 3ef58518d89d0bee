package rows

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/record"
)

// A page ends when it has this many records or bytes.
const pageRecords, pageBytes = 1024, 1 << 20

// probeRecords is how many records a probe reads at first.
const probeRecords = 2

// Kept is a record that a join or OVER keeps.
type Kept struct {
	Time    int64 // of its name: 0 for a row of a table
	Due     int64 // as in the Row that the join was fed; crdt.MinTime unless an earlier stage has fed it
	Stamp   Stamp
	Name    []byte
	Values  []crdt.Value
	encoded []byte // the same
	// Withheld marks a table's row with a value that is not known. Its Values are nulls. See Scanner.KeepsWithheld.
	Withheld bool

	Only Moment // at which it exists like this
	Was  *Kept  // nil, or what it has replaced
}

// Page has the records of consecutive slots of one lane, key and input, in the order of time. Most keys have no more than a page, and so are read once.
type Page struct {
	visit   uint64 // Scanner.visit when it was filled
	from    int64  // no earlier page has a record of this time or later
	last    bool   // no page follows
	final   []byte // else the name of its last slot,
	until   int64  // before whose time no later page has a record
	grown   bool   // by a probe, so only each of its steps is in order
	trimmed bool   // it lacks those records of its bundles
	since   int64  // that are before this time
	Records []Kept
	values  []crdt.Value
	bytes   []byte
}

// Between returns those of some records whose times are in [from, to].
func Between(run []Kept, from, to int64) []Kept {
	if len(run) > 0 && run[0].Time < from {
		run = run[sort.Search(len(run), func(i int) bool { return run[i].Time >= from }):]
	}
	if len(run) > 0 && run[len(run)-1].Time > to {
		run = run[:sort.Search(len(run), func(i int) bool { return run[i].Time > to })]
	}
	return run
}

// Scan walks over the records of the present key and of one input, in a range of times. Only one scan of an input is under way at a time.
type Scan struct {
	in       *Scanner
	input    int
	from, to int64
	lane     int
	more     bool // the lane's next page is due
	probes   bool

	mayDefer bool // see ProbeAny
	deferred bool // the rest of the bundle time of skipped is yet to be read
	skipped  int64
}

// Scan returns the records of an input whose times are in [from, to].
func (in *Scanner) Scan(input int, from, to int64) Scan {
	s := Scan{in: in, input: input, from: from, to: to}
	if first := in.LaneStart(0); len(in.lanes) > 1 && from > first {
		s.lane = int((from - first) / in.body.Window.Every)
	}
	return s
}

// Probe is Scan for a caller that may stop at the first record. It fills a page in doubling steps, so a busy key costs no more than another.
func (in *Scanner) Probe(input int, from, to int64) Scan {
	s := in.Scan(input, from, to)
	s.probes = true
	return s
}

// ProbeAny is Probe for a caller that takes records in any order. The bundles in which a range begins may have many earlier records.
// If the first step finds only such, these bundles are read last.
func (in *Scanner) ProbeAny(input int, from, to int64) Scan {
	s := in.Probe(input, from, to)
	s.mayDefer = record.BundleTime(from) < record.BundleTime(to)
	return s
}

// Next returns some more records in the order of time, or none at the end and after an error. They are valid until the next call, whose
// records may be earlier by less than a bundle's times.
func (s *Scan) Next() []Kept {
	for in := s.in; s.from <= s.to && in.Err == nil; {
		s.lane = in.nextLane(s.lane, s.input, s.to)
		if s.lane >= len(in.lanes) || in.LaneStart(s.lane) > s.to {
			break
		}
		p := &in.lanes[s.lane].pages[s.input]
		run := Between(s.load(p), s.from, s.to)
		s.more = !p.last && p.until <= s.to
		if !s.more {
			s.lane++
		}
		if in.Moment != Always {
			run = AppendAt(in.shown[s.input][:0], run, in.Moment)
			in.shown[s.input] = run
		}
		if len(run) > 0 {
			s.mayDefer = false
			return run
		}
		if s.mayDefer && s.more && p.until < s.from {
			skipped := s.from
			*s = in.Probe(s.input, record.BundleTime(skipped)+record.BundleTimes, s.to)
			s.deferred, s.skipped = true, skipped
		}
	}
	if s.deferred {
		*s = s.in.Probe(s.input, s.skipped, s.from-1)
		return s.Next()
	}
	return nil
}

// Count returns the number of the scan's records, or some number above limit.
func (s Scan) Count(limit int) (n int) {
	for n <= limit {
		run := s.Next()
		if len(run) == 0 {
			break
		}
		n += len(run)
	}
	return n
}

// load returns the next records of the scan's lane, which it reads into the lane's page unless they are there.
func (s *Scan) load(p *Page) []Kept {
	in := s.in
	from := max(s.from, in.LaneStart(s.lane))
	grain := int64(1) // a slot's records are later than its name's time by less than this
	if in.bundles[s.input] {
		from, grain = record.BundleTime(from), record.BundleTimes
	}
	switch {
	case s.more:
		if p.full() {
			s.begin(p, p.until+grain)
		}
		return s.resume(p)
	case p.visit != in.visit || from < p.from || p.omits(s.from) || !p.last && from > p.until:
		s.begin(p, from)
		in.sought = record.AppendSeek(append(in.sought[:0], in.Key...), s.input, from)
		return s.fill(p)
	case !s.probes && !p.last && !p.full():
		s.resume(p)
	}
	if p.grown {
		sortByTime(p.Records)
		p.grown = false
	}
	return p.Records
}

// resume is fill for the slots after the last one that the page has had.
func (s *Scan) resume(p *Page) []Kept {
	s.in.sought = append(record.AppendName(append(s.in.sought[:0], s.in.Key...), p.final), 0)
	return s.fill(p)
}

// fill adds the slots from the key in.sought on to a page, and returns their records.
func (s *Scan) fill(p *Page) []Kept {
	in, had, most := s.in, len(p.Records), pageRecords
	if s.probes {
		most = max(2*had, probeRecords)
	}
	in.read(p, s.input, s.lane%maxSeekers, crdt.Slot{Time: in.laneTime(s.lane), Key: in.sought}, len(in.Key)+record.InputSize, most)
	p.grown = had > 0
	sortByTime(p.Records[had:])
	return p.Records[had:]
}

func (p *Page) reset() {
	*p = Page{final: p.final, Records: p.Records[:0], values: p.values[:0], bytes: borrowed.Release(p.bytes)}
}

// begin empties a page for the scan.
func (s *Scan) begin(p *Page, from int64) {
	p.reset()
	p.visit, p.from = s.in.visit, from
	p.trimmed, p.since = s.in.Onward, s.from
}

func (p *Page) omits(time int64) bool { return p.trimmed && time < p.since }

func (p *Page) full() bool { return len(p.Records) >= pageRecords || len(p.bytes) >= pageBytes }

func sortByTime(run []Kept) {
	if !slices.IsSortedFunc(run, byTime) {
		slices.SortStableFunc(run, byTime)
	}
}

func byTime(a, b Kept) int { return cmp.Compare(a.Time, b.Time) }

func byName(a, b Kept) int { return bytes.Compare(a.Name, b.Name) }

// Buffered returns how many decoded records the pages of the lanes hold.
func (in *Scanner) Buffered() (n int) {
	for i := range in.lanes {
		n += len(in.lanes[i].pages[0].Records) + len(in.lanes[i].pages[1].Records)
	}
	return n
}

// Clone returns a copy that outlives the record's page.
func (k *Kept) Clone() *Kept {
	own := *k
	own.Name, own.Values, own.encoded = bytes.Clone(k.Name), lists.Map(k.Values, crdt.Value.Clone), nil
	return &own
}

// Size returns about how many bytes a Clone takes in a map by its name.
func (k *Kept) Size() int {
	return int(unsafe.Sizeof(*k)) + 2*len(k.Name) + len(k.encoded) + len(k.Values)*int(unsafe.Sizeof(crdt.Value{}))
}
