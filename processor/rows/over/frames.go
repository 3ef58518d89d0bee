package over

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// Frames can be rewound by rewindRows records, or a quarter of their length, or rewindTime ms, but not by more than maxRewindRows.
	rewindRows, rewindTime, maxRewindRows = 32, 8000, 1 << 15
	// releaseRows is how many records come between two looks at what the frames can release.
	releaseRows = 8
	// snapshotRows is the least number of records between two snapshots.
	snapshotRows = 128
	// copiedBytes is how much of the frames is copied in about the time that reading a record takes.
	copiedBytes = 128
)

// keyFrames is the state of the frames of a plan.Over, after a walk along one key. A later walk can resume at any time in [floor, until].
type keyFrames struct {
	frames       []*frame.Frame
	floor, until int64
	row          int64   // how many records were passed, and so the number of the next one
	times        []int64 // of the last of them, among which are all from floor on
	began        int64   // the time from which on they were read
	recent       recentRows

	// snapshots has copies from earlier times, in order. They spare an unbounded frame the key's whole history after a very late record.
	snapshots    []*keyFrames
	nextSnapshot int64 // a row
}

func newKeyFrames(over *plan.Over) *keyFrames {
	k := new(keyFrames)
	for i := range over.Frames {
		k.frames = append(k.frames, frame.New(&over.Frames[i]))
	}
	return k
}

// reset empties the frames, for a walk whose rows are right from a time on.
func (k *keyFrames) reset(floor int64) {
	*k = keyFrames{frames: k.frames, floor: floor, times: k.times[:0], nextSnapshot: snapshotRows}
	for _, f := range k.frames {
		f.Reset()
	}
}

// size returns about how many bytes of memory the frames take.
func (k *keyFrames) size() int {
	size := k.ownSize() + k.recent.bytes
	for _, s := range k.snapshots {
		size += s.ownSize()
	}
	return size
}

func (k *keyFrames) ownSize() int {
	size := 128 + 16*len(k.times)
	for _, f := range k.frames {
		size += f.Size()
	}
	return size
}

// clone returns a copy without snapshots and recent rows.
func (k *keyFrames) clone() *keyFrames {
	c := *k
	c.frames = lists.Map(k.frames, (*frame.Frame).Clone)
	c.times = slices.Clone(k.times)
	c.snapshots, c.recent = nil, recentRows{}
	return &c
}

// placeOf stands for a record of a time, which may be -far.
func placeOf(time, row int64) frame.Value {
	return frame.Value{Micros: 1000 * max(time, -rows.Far/256), Row: row}
}

// leave notes that a walk leaves a record behind.
func (k *keyFrames) leave(time int64) {
	k.times = append(k.times, time)
	k.row++
}

// release frees what the frames would need only to be rewound very far. It follows leave.
func (k *keyFrames) release() {
	keep := rewindRows
	for _, f := range k.frames {
		keep = max(keep, f.Len()/4)
	}
	old, _ := slices.BinarySearch(k.times, k.times[len(k.times)-1]-rewindTime)
	old = max(min(old, len(k.times)-keep), len(k.times)-maxRewindRows)
	if old <= 0 {
		return
	}
	last := k.times[old-1]
	k.floor = max(k.floor, last+1)
	k.times = k.times[old:]
	for _, f := range k.frames {
		f.Release(placeOf(last, k.row-int64(len(k.times))))
	}
}

// rewind takes the records from a time on out of the frames. If it reports false, the frames are useless.
func (k *keyFrames) rewind(time int64) bool {
	stay, _ := slices.BinarySearch(k.times, time)
	k.row -= int64(len(k.times) - stay)
	k.times = k.times[:stay]
	k.until = time
	k.recent.rewind(time)
	k.snapshots = slices.DeleteFunc(k.snapshots, func(s *keyFrames) bool { return s.until > time })
	return time >= k.floor && lists.All(k.frames, func(f *frame.Frame) bool { return f.Rewind(placeOf(time, k.row)) })
}

// before returns frames that have no record from a time on, or nil. k must not be used afterwards.
func (k *keyFrames) before(time int64) *keyFrames {
	if k.rewind(min(time, k.until)) {
		return k
	}
	if len(k.snapshots) == 0 {
		return nil
	}
	restored := k.snapshots[len(k.snapshots)-1].clone()
	restored.snapshots = k.snapshots
	return restored
}

// snapshot keeps a copy of the frames as of the time of the last record. It thins the other copies out: no gap is longer than the
// records after it, whose rows a change there corrects anyway.
func (k *keyFrames) snapshot() {
	k.nextSnapshot = k.row + int64(max(snapshotRows, 2*k.ownSize()/copiedBytes))
	s, time := k.clone(), k.times[len(k.times)-1]
	if !s.rewind(time) {
		return
	}
	s.floor, s.times = time, nil
	for _, f := range s.frames {
		f.Release(placeOf(time, s.row))
	}
	all := append(k.snapshots, s.clone()) // which lacks the memory of the released values
	for i := len(all) - 2; i > 0; i-- {
		if all[i+1].row-all[i-1].row <= k.row-all[i+1].row {
			all = slices.Delete(all, i, i+1)
		}
	}
	k.snapshots = all
}
