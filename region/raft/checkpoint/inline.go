package checkpoint

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// maxInline bounds the bytes of the files that a manifest contains. An object store charges for each request, however small, so a
// small checkpoint is a single object. Each manifest repeats these bytes, and so depends on no other.
const maxInline = 256 << 10

// contains reports whether a file's content is in the manifest itself.
func (m *Manifest) contains(f File) bool {
	_, ok := m.Inline[f.SHA256]
	return ok
}

// tables returns the files that are objects of their own.
func (m *Manifest) tables() []File {
	return lists.Filter(m.Files, func(f File) bool { return !m.contains(f) })
}

// chooseInline returns the files that a manifest should contain, out of those that the store lacks, in room bytes. base is the manifest before it,
// or nil. New files go first, since most are soon replaced. One that has lasted takes a request only once.
func chooseInline(missing []File, base *Manifest, room int64) (chosen []File) {
	bySize := slices.SortedStableFunc(slices.Values(missing), func(a, b File) int { return cmp.Compare(a.Size, b.Size) })
	hasLasted := func(f File) bool { return base != nil && base.contains(f) }
	isNew := func(f File) bool { return !hasLasted(f) }
	for _, f := range slices.Concat(lists.Filter(bySize, isNew), lists.Filter(bySize, hasLasted)) {
		if f.Size <= room {
			chosen = append(chosen, f)
			room -= f.Size
		}
	}
	return chosen
}

// inline reads some of the manifest's files from dir into it.
func (m *Manifest) inline(dir string, files []File) error {
	m.Version, m.Inline = ManifestVersion, map[string][]byte{}
	for _, f := range files {
		content, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(f.Name)))
		if err != nil {
			return fmt.Errorf("read checkpoint: %w", err)
		}
		m.Inline[f.SHA256] = content
	}
	return nil
}

// dropContents frees the memory of the inline files. The manifest still says which they are.
func (m *Manifest) dropContents() {
	for sum := range m.Inline {
		m.Inline[sum] = nil
	}
}

// checkInline verifies the sizes and checksums of the inline files.
func (m *Manifest) checkInline() error {
	for sum, content := range m.Inline {
		if sumOf(content) != sum {
			return fmt.Errorf("%w: a file in the checkpoint manifest does not match its checksum %.64q, so the checkpoint can't be restored", ErrDamaged, sum)
		}
	}
	for _, f := range m.Files {
		if content, ok := m.Inline[f.SHA256]; ok && int64(len(content)) != f.Size {
			return fmt.Errorf("%w: the file %.100q in the checkpoint manifest has %d bytes, not %d, so the checkpoint can't be restored", ErrDamaged, f.Name, len(content), f.Size)
		}
	}
	return nil
}
