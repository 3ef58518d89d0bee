package sqljob

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
)

// An upsert sink gets the last row of each of its keys, and all sinks and queries of a job have the same rows. So a sink whose key may
// hide rows of its view is written by a key job, which computes the view again.

// maxKeyJobs bounds the key jobs of one view.
const maxKeyJobs = 8

// sinkKey has the columns of an upsert sink's key.
type sinkKey []sql.Name

func (k sinkKey) columns() []string {
	return slices.Sorted(slices.Values(lists.Map(k, func(n sql.Name) string { return strings.ToLower(n.Text) })))
}

func (k sinkKey) equal(other sinkKey) bool { return slices.Equal(k.columns(), other.columns()) }

// maxStem bounds what the name of a key job has of its view's, if it has a checksum.
const maxStem = 50

// IsKeyJob reports whether a job is named like a key job of a view's job.
func IsKeyJob(name, view string) bool {
	return strings.HasPrefix(name, view+"-by-") || strings.HasPrefix(name, fmt.Sprintf("%.*s-by-", maxStem, view))
}

// jobName returns the name of a view's key job. A checksum stands for columns that a name can't hold.
func (k sinkKey) jobName(view string) string {
	name := strict.Dashed(view + "_by_" + strings.Join(k.columns(), "_"))
	if strict.IsName(name) {
		return name
	}
	return fmt.Sprintf("%.*s-by-%08x", maxStem, view, crc32.ChecksumIEEE([]byte(name)))
}

// upsertKey returns the key of a sink's upserts: its own, or else the view's, or else the first that any of its sinks names. It is nil for
// other sinks.
func (s *script) upsertKey(c *sql.CreateSink) sinkKey {
	switch {
	case !c.Upserts():
		return nil
	case c.Key() != nil:
		return c.Key()
	case s.view.Key != nil:
		return s.view.Key
	}
	if first, ok := lists.Find(s.sinks, func(c *sql.CreateSink) bool { return c.Upserts() && c.Key() != nil }); ok {
		return first.Key()
	}
	return nil
}

// becomeKeyJob makes the script that of a key job. Side outputs stay with the view, or they would get each record twice.
func (s *script) becomeKeyJob(key sinkKey) {
	s.sinks = lists.Filter(s.sinks, func(c *sql.CreateSink) bool { return key.equal(s.upsertKey(c)) })
	s.jobKey = key
	s.view.Name.Text = key.jobName(s.result)
	s.dropOptions("side_outputs")
}

// leaveToKeyJobs removes the sinks that have one of some keys.
func (s *script) leaveToKeyJobs(keys []sinkKey) {
	s.sinks = lists.Filter(s.sinks, func(c *sql.CreateSink) bool { return !slices.ContainsFunc(keys, s.upsertKey(c).equal) })
	s.keyJobs = keys
	if s.sinks == nil {
		s.dropOptions("emit")
	}
}

func (s *script) dropOptions(under string) {
	s.view.Options = lists.Filter(s.view.Options, func(o sql.Option) bool { return o.Path[0] != under })
}

// chooseKey makes the key of the job's upserts that of its view, and leaves to key jobs the sinks whose keys don't fit.
func (s *script) chooseKey() error {
	s.declared = new(*s.view)
	if s.jobKey != nil {
		s.view.Key = s.jobKey
		return nil
	}
	for {
		s.view.Key = s.declared.Key
		for _, c := range s.sinks {
			if s.view.Key == nil {
				s.view.Key = s.upsertKey(c)
			}
		}
		misfit := s.misfit()
		if misfit == nil {
			break
		}
		if len(s.keyJobs) == maxKeyJobs {
			return sql.Errorf(misfit[0], sql.TooComplex, "a second view", "the sinks of one view have more than %d keys of their own", maxKeyJobs)
		}
		s.view.Key = s.declared.Key
		s.leaveToKeyJobs(append(s.keyJobs, misfit))
	}
	s.deriveKey()
	return nil
}

// misfit returns the first key of a sink that may hide rows of the view, or is not the view's in other words; or nil. An unknown column is
// reported later.
func (s *script) misfit() sinkKey {
	key := sinkKey(s.view.Key)
	own := s.keyColumns(key)
	if own != nil && !key.equal(s.declared.Key) && !s.rows().IsUnique(own...) {
		return key
	}
	for _, c := range s.sinks {
		other := s.upsertKey(c)
		if theirs := s.keyColumns(other); own != nil && theirs != nil && !other.equal(key) && !s.rows().AreOneKey(own, theirs) {
			return other
		}
	}
	return nil
}

// keyRows returns the rows as the view declares them, under the job's key. bounds is as for keepLast, or nil.
func (s *script) keyRows(rows *stage) (_ *stage, bounds []string, err error) {
	rows, bounds, err = rows.declare(s.declared, s.isUniqueBy(s.declared.Key))
	if err != nil {
		return nil, nil, err
	}
	if hasOwn := rows.grouped && !slices.ContainsFunc(rows.items, rows.needsReader); s.derivedKey != nil && !hasOwn { // else the job's parser finds it
		s.view.Key = s.derivedKey
	}
	if key := sinkKey(s.view.Key); !key.equal(s.declared.Key) {
		return rows.declare(&sql.CreateView{Key: key}, true)
	}
	return rows, bounds, nil
}

// isUniqueBy reports whether no two rows of the query agree in some of the view's columns.
func (s *script) isUniqueBy(key []sql.Name) bool { return s.rows().IsUnique(s.keyColumns(key)...) }

// jobName returns the name of the result's job or pipe.
func (r result) jobName() string {
	if r.key != nil {
		return r.key.jobName(r.name)
	}
	return r.name
}

// openWithKeyJobs returns what open makes of the result and of its key jobs. It adds their names to those of the file's jobs.
func (r result) openWithKeyJobs(open func(result) (*File, error), names *[]string) ([]*File, error) {
	view, err := open(r)
	if err != nil {
		return nil, err
	}
	files := []*File{view}
	for _, key := range view.keyJobs {
		r.key = key
		at := key[0]
		switch {
		case slices.Contains(*names, r.jobName()):
			return nil, inFile(r.file, r.text, sql.Errorf(at, sql.WrongValue, "another name for one of the views", "this key needs a job named %q, and the name is taken", r.jobName()))
		case len(*names) == MaxResults:
			return nil, inFile(r.file, r.text, sql.Errorf(at, sql.TooComplex, "a second file", "more than %d jobs and pipes", MaxResults))
		}
		*names = append(*names, r.jobName())
		f, err := open(r)
		if err != nil {
			return nil, err
		}
		f.KeyOf = view.Job
		files = append(files, f)
		view.Warnings = append(view.Warnings, fmt.Sprintf("%s: replaced: this sink of %s by the job %s, which keeps the last row of each key. "+
			"The view keeps all its rows. `job apply` starts both jobs", spell(r.file, sourcemap.PartsOf(r.text), at.Place()), r.name, f.Job))
	}
	return files, nil
}
