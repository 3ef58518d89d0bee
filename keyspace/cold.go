package keyspace

import (
	"bytes"
	"slices"
)

const (
	// fileWorth is how many bytes a merge may rewrite to remove one file.
	fileWorth = 8 << 20
	// fullFileBytes is the size from which a compressed file is left alone, since a merge would only replace it with another.
	// The database ends a file by an estimate of its size, which is a little too high.
	fullFileBytes = baseFileBytes * 7 / 8
	// minGain is what a merge must gain: it takes eight tiny files, or three uncompressed ones of 16 MiB.
	minGain = 7*fileWorth + fileWorth/2
	// maxMergeBytes bounds the files that a merge chooses. Other compactions of the store wait for it.
	maxMergeBytes = 128 << 20
)

// keyRange includes both of its keys.
type keyRange struct{ first, last []byte }

func (r keyRange) overlaps(o keyRange) bool {
	return bytes.Compare(r.first, o.last) <= 0 && bytes.Compare(o.first, r.last) <= 0
}

// end returns the least key above the range.
func (r keyRange) end() []byte { return append(slices.Clip(r.last), 0) }

func (r keyRange) union(o keyRange) keyRange {
	if bytes.Compare(o.first, r.first) < 0 {
		r.first = o.first
	}
	if bytes.Compare(o.last, r.last) > 0 {
		r.last = o.last
	}
	return r
}

// tableFile is a file of the database.
type tableFile struct {
	keyRange
	number       uint64
	size         int64
	content      int64 // the size of its keys and values before compression; 0 while that is not known
	uncompressed bool
	cold         bool // it has no recent write
}

// mergesIn reports whether the file is cold, and has only slots of the copy with a prefix. The files of different copies are not
// merged, since the database would split the result again.
func (f tableFile) mergesIn(prefix []byte) bool {
	return f.cold && prefix != nil && bytes.HasPrefix(f.first, prefix) && bytes.HasPrefix(f.last, prefix)
}

// gain returns what it is worth, in bytes, that a merge in a copy rewrites the file. That is negative if it only costs.
func (f tableFile) gain(prefix []byte) int64 {
	switch {
	case !f.mergesIn(prefix):
		return -f.size
	case f.uncompressed:
		return fileWorth + f.size
	case f.size >= fullFileBytes:
		return -f.size
	}
	return fileWorth - f.size
}

// copyPrefix returns the key prefix of the copy that a key lies in, or nil.
func copyPrefix(key []byte) []byte {
	const origin = 1 + generationSize
	if len(key) <= origin || key[0] != rowData {
		return nil
	}
	if n := origin + 1 + int(key[origin]) + 4; n <= len(key) {
		return key[:n]
	}
	return nil
}

// coldMerge is a range of keys whose files are worth merging.
type coldMerge struct {
	keyRange
	bytes int64 // of all files that it rewrites
}

// pickColdMerge returns the first merge that begins after a key and gains enough. The files are by level, from the top.
func pickColdMerge(levels [][]tableFile, after []byte) (coldMerge, bool) {
	files := slices.DeleteFunc(slices.Concat(levels...), func(f tableFile) bool { return bytes.Compare(f.first, after) <= 0 })
	slices.SortFunc(files, func(a, b tableFile) int { return bytes.Compare(a.first, b.first) })
	for len(files) > 0 {
		prefix := copyPrefix(files[0].first)
		keys, n := bestNeighbours(files, prefix)
		files = files[max(n, 1):]
		if n == 0 {
			continue
		}
		m, gain := coldMerge{keyRange: keys}, int64(0)
		for _, f := range rewritten(levels, keys) {
			m.bytes += f.size
			gain += f.gain(prefix)
		}
		if gain >= minGain {
			return m, true
		}
	}
	return coldMerge{}, false
}

// bestNeighbours returns how many of the first files gain most together, and their keys. It returns 0 if they gain too little.
// Large files may lie between small ones, as where late records have come for merged windows. But the result of an earlier merge is
// extended only by as much as it holds, so that no slot is rewritten more than a few times.
func bestNeighbours(files []tableFile, prefix []byte) (best keyRange, n int) {
	keys, most := files[0].keyRange, int64(minGain-1)
	var gain, size, content int64
	for i, f := range files {
		gain += f.gain(prefix)
		if !f.mergesIn(prefix) || gain <= 0 || size >= maxMergeBytes {
			break
		}
		size, content = size+f.size, content+f.content
		keys = keys.union(f.keyRange)
		if gain > most && content >= 2*files[0].content {
			best, n, most = keys, i+1, gain
		}
	}
	return best, n
}

// rewritten returns the files that a compaction of some keys rewrites: those with such keys, and what they overlap in the next level.
func rewritten(levels [][]tableFile, keys keyRange) []tableFile {
	return rewrittenUnder(keys, levels, keys)
}

// rewrittenUnder is rewritten for the lower levels, if the compaction's files in the level above them span a range.
func rewrittenUnder(above keyRange, levels [][]tableFile, keys keyRange) (files []tableFile) {
	for _, level := range levels {
		if len(level) == 0 {
			continue
		}
		here := keys
		for _, f := range level {
			if f.overlaps(above) {
				files = append(files, f)
			}
			if f.overlaps(keys) {
				here = here.union(f.keyRange)
			}
		}
		above = here
	}
	return files
}
