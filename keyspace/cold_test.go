package keyspace

import (
	"slices"
	"testing"
)

// coldFiles returns n cold files of a copy, one for each time from a first one.
func coldFiles(c Copy, first, n, size int64) (files []tableFile) {
	for time := first; time < first+n; time++ {
		key := appendTime(appendCopy(nil, c), time)
		files = append(files, tableFile{keyRange: keyRange{append(slices.Clip(key), 'a'), append(slices.Clip(key), 'z')}, size: size, content: size, cold: true})
	}
	return files
}

func TestAMergeIsPickedOnlyWhereItGainsMoreThanItCosts(t *testing.T) {
	const kB, mB = 1 << 10, 1 << 20
	a, b := testCopies[0], testCopies[3]
	changed := func(files []tableFile, change func(*tableFile)) []tableFile {
		for i := range files {
			change(&files[i])
		}
		return files
	}
	hot := func(files []tableFile) []tableFile { return changed(files, func(f *tableFile) { f.cold = false }) }
	raw := func(files []tableFile) []tableFile {
		return changed(files, func(f *tableFile) { f.uncompressed = true })
	}
	across := []tableFile{{keyRange: keyRange{appendCopy(nil, a), keyApplied}, size: kB}}
	for name, c := range map[string]struct {
		above, lowest []tableFile
		bytes         int64 // 0 for no merge
	}{
		"eight tiny files":            {nil, coldFiles(a, 0, 8, kB), 8 * kB},
		"seven":                       {nil, coldFiles(a, 0, 7, kB), 0},
		"recent ones":                 {nil, hot(coldFiles(a, 0, 20, kB)), 0},
		"cold ones before recent":     {nil, slices.Concat(coldFiles(a, 0, 12, kB), hot(coldFiles(a, 12, 5, kB))), 12 * kB},
		"those of two copies":         {nil, slices.Concat(coldFiles(a, 0, 7, kB), coldFiles(b, 0, 7, kB)), 0},
		"merged files":                {nil, coldFiles(a, 0, 100, 9*mB), 0},
		"tiny files after merged":     {nil, slices.Concat(coldFiles(a, 0, 9, 9*mB), coldFiles(a, 9, 12, kB)), 12 * kB},
		"after nearly 8 MiB":          {nil, slices.Concat(coldFiles(a, 0, 3, 8*mB-30*kB), raw(coldFiles(a, 3, 12, mB))), 12 * mB},
		"a tiny one before those":     {nil, slices.Concat(coldFiles(a, 0, 1, kB), coldFiles(a, 1, 3, 8*mB-30*kB), raw(coldFiles(a, 4, 12, mB))), 12 * mB},
		"tiny files after a larger":   {nil, slices.Concat(coldFiles(a, 0, 1, mB), coldFiles(a, 1, 12, kB)), 12 * kB},
		"as much again after it":      {nil, slices.Concat(coldFiles(a, 0, 1, mB), coldFiles(a, 1, 16, 64*kB)), 2 * mB},
		"large uncompressed files":    {nil, raw(coldFiles(a, 0, 100, 16*mB)), maxMergeBytes},
		"late records over a merged":  {slices.Repeat(coldFiles(a, 1, 1, kB), 14), coldFiles(a, 0, 3, 16*mB), 16*mB + 14*kB},
		"below a file across a store": {across, slices.Concat(coldFiles(a, 0, 20, 16*mB), coldFiles(a, 20, 12, kB)), 0},
	} {
		if m, _ := pickColdMerge([][]tableFile{c.above, nil, c.lowest}, nil); m.bytes != c.bytes {
			t.Errorf("%s: a merge of %d bytes, want %d", name, m.bytes, c.bytes)
		}
	}
}
