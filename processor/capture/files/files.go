// Package files reads files of CSV, JSON or Parquet as tables: from a bucket or a directory that a node's configuration names, or from
// the job that has their text.
package files

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/processor/capture"
)

// The limits of what is read. A file is held in memory.
const (
	maxTableFiles = 1000
	maxReadBytes  = 128 << 20
	maxListed     = 100_000
)

// Source implements polled.Source.
type Source struct {
	// URL returns that of the target: an absolute path, or what objects.ParseLocation reads. It is not called for a file beside a job.
	URL func() (string, error)
	// Quotes lets messages quote the values of a file. Those of a node must not.
	Quotes bool

	url    string // of the store
	opened store
}

func (s *Source) store(ctx context.Context) (store, error) {
	url, err := s.URL()
	if err == nil && (s.opened == nil || url != s.url) {
		s.Close()
		s.url = url
		s.opened, err = open(ctx, url)
	}
	return s.opened, err
}

// Close implements polled.Source.
func (s *Source) Close() {
	if s.opened != nil {
		s.opened.Close()
		s.opened = nil
	}
}

// Describe implements polled.Source.
func (*Source) Describe(context.Context, string) ([]string, error) {
	return nil, capture.Refuse("a table of files must declare its columns")
}

// Version implements polled.Source.
func (s *Source) Version(ctx context.Context, t captured.Table) (string, error) {
	if t.Target == captured.Beside && t.HasText() && t.Format() == captured.Parquet { // its reader allocates what a file claims
		return "", capture.Refuse("%s can't be sent with the job, since it is declared as Parquet: put it into a target, and name that in files.target", t.Name)
	}
	if t.Target == captured.Beside {
		return t.Topic(), checkBeside(t) // that depends on its text
	}
	all, err := s.list(ctx, t.Name)
	if err != nil {
		return "", err
	}
	return fmt.Sprint(xxh3.HashString128(fmt.Sprint(all))), nil
}

func checkBeside(t captured.Table) error {
	if t.HasText() {
		return nil
	}
	return capture.Refuse("the job does not have the text of %s. The command line sends a file that exists, is in UTF-8, and has at most %d KiB. "+
		"Put any other file, or a directory, into one of the nodes' targets, and name that in files.target", t.Name, captured.MaxBesideBytes>>10)
}

// entry is one content of a file.
type entry struct {
	key  string
	size int64
	tag  objects.Tag
}

// list returns, by name, the file with a name, the files below the directory with that name, or those that match it as a pattern.
func (s *Source) list(ctx context.Context, name string) (all []entry, _ error) {
	from, err := s.store(ctx)
	if err != nil {
		return nil, err
	}
	mayBeDirectory := capture.MayBeDirectory(name)
	name = strings.TrimSuffix(name, "/")
	special := strings.IndexAny(name, "*?[")
	prefix := name + "/"
	switch {
	case special >= 0:
		prefix = name[:strings.LastIndexByte(name[:special], '/')+1]
	case name == ".":
		prefix = ""
	default:
		if info, err := from.Stat(ctx, name); !errors.Is(err, objects.ErrNotFound) {
			return []entry{{name, info.Size, info.Tag}}, s.explain(err)
		}
		if !mayBeDirectory {
			return nil, capture.Refuse("the target has no file %s. If that is a directory, end the path with a slash", name)
		}
	}
	listed, depth := 0, strings.Count(capture.Outline(name), "/")
	err = from.List(ctx, prefix, func(info objects.Info) bool {
		matches, _ := path.Match(name, info.Key) // the job's parser has checked the pattern
		// A class such as [^x] would match a slash, which the * of a grant does not.
		matches = matches && strings.Count(info.Key, "/") == depth
		if (matches || special < 0) && !isHidden(strings.TrimPrefix(info.Key, prefix)) {
			all = append(all, entry{info.Key, info.Size, info.Tag})
		}
		listed++
		return len(all) <= maxTableFiles && listed <= maxListed
	})
	switch {
	case err != nil:
		return nil, s.explain(err)
	case len(all) > maxTableFiles || listed > maxListed:
		return nil, capture.Refuse("%s has more than %d files, or is among more than %d", name, maxTableFiles, maxListed)
	case all == nil:
		return nil, capture.Refuse("the target has no file %s", name)
	}
	slices.SortFunc(all, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	return all, nil
}

// isHidden reports whether a path has no data, as _SUCCESS, .part-1.crc and the marker of a folder.
func isHidden(below string) bool {
	return slices.ContainsFunc(strings.Split(below, "/"), func(part string) bool { return part == "" || part[0] == '.' || part[0] == '_' })
}

// explain makes a refusal of what only an operator can mend.
func (s *Source) explain(err error) error {
	if errors.Is(err, objects.ErrCredentials) {
		s.Close() // its client may keep signing with an old secret
	}
	if errors.Is(err, objects.ErrDenied) || errors.Is(err, objects.ErrBucket) {
		return capture.Refuse("%v", err)
	}
	return err
}

// errChanged is no refusal, so the table is read again at once.
var errChanged = errors.New("a file has changed while it was read")

// Rows implements polled.Source.
func (s *Source) Rows(ctx context.Context, t captured.Table, row func([]byte) error) error {
	out := newRows(t, s.Quotes, row)
	if t.Target == captured.Beside {
		if err := checkBeside(t); err != nil {
			return err
		}
		return out.read(t.Name, []byte(t.Text))
	}
	all, err := s.list(ctx, t.Name)
	if err != nil {
		return err
	}
	for _, file := range all {
		if err = s.readFile(ctx, file, out); err != nil {
			break
		}
	}
	if now, failed := s.list(ctx, t.Name); failed == nil && !slices.Equal(all, now) {
		return errChanged
	}
	return err
}

func (s *Source) readFile(ctx context.Context, file entry, out *rows) error {
	if file.size > maxReadBytes {
		return capture.Refuse("%s has %d bytes, and the limit is %d MiB", file.key, file.size, maxReadBytes>>20)
	}
	body := make(bounded, 0, file.size)
	if _, err := s.opened.Download(ctx, file.key, &body); err != nil {
		return s.explain(err)
	}
	return out.read(file.key, body)
}

// bounded is a buffer that never grows beyond its capacity.
type bounded []byte

func (b *bounded) Write(p []byte) (int, error) {
	if len(*b)+len(p) > cap(*b) {
		return 0, errChanged
	}
	*b = append(*b, p...)
	return len(p), nil
}
