package outlet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// Format is a format of files.
type Format string

// The formats.
const (
	JSONLines Format = "jsonl"
	Parquet   Format = "parquet"
)

// Folder returns a files sink in the stage's LakeFolder.
func Folder(s *stage.Stage, job Job, format Format) (Outlet, error) {
	dir := filepath.Join(s.Dir, stage.LakeFolder)
	addTarget(s, "files", "lake", dir)
	return filesOutlet("a folder", "lake", folder(dir), job, format), os.MkdirAll(dir, 0o755)
}

// Bucket returns a files sink in the stage's Bucket, which must be set.
func Bucket(s *stage.Stage, job Job, format Format) (Outlet, error) {
	location, err := objects.ParseLocation(s.Bucket)
	if err != nil {
		return Outlet{}, err
	}
	s3, err := objects.Open(context.Background(), objects.Options{Location: location})
	if err != nil {
		return Outlet{}, err
	}
	s.Cleanup(s3.Close)
	addTarget(s, "files", "bucket", s.Bucket)
	o := filesOutlet("a bucket", "bucket", bucket{s3}, job, format)
	o.Host = schedule.S3
	return o, nil
}

func filesOutlet(kind, target string, in store, job Job, format Format) Outlet {
	dir := job.Name + "-" + string(format)
	return Outlet{Kind: kind, Entry: fmt.Sprintf("{files: {target: %s, path: %s, format: %s, every: 1s}}", target, dir, format),
		Reader: &files{store: in, job: job, dir: dir + "/", found: map[string]file{}, listedIn: map[string]string{}, manifests: map[string]bool{}}}
}

// files reads each file and each manifest once, and checks what docs/guides/files.md says of them.
type files struct {
	store store
	job   Job
	dir   string

	contents  Contents
	found     map[string]file   // by path below dir
	listedIn  map[string]string // the manifest of each file
	manifests map[string]bool   // that were read
}

// file is an entry of a manifest.
type file struct {
	Path        string
	Rows, Bytes int
}

// Read implements Reader.
func (f *files) Read(ctx context.Context) (Contents, error) {
	// A manifest appears after its files, so the second list has all files of the manifests in the first.
	manifests, err := f.store.list(ctx, f.dir+"_manifests/")
	if err != nil {
		return Contents{}, err
	}
	sizes, err := f.store.list(ctx, f.dir)
	if err != nil {
		return Contents{}, err
	}
	for _, name := range lists.SortedKeys(sizes) {
		if _, known := f.found[name]; !known && !strings.HasPrefix(name, "_manifests/") {
			if err := f.readFile(ctx, name); err != nil {
				return Contents{}, err
			}
		}
	}
	for _, name := range lists.SortedKeys(manifests) {
		if !f.manifests[name] {
			if err := f.readManifest(ctx, name); err != nil {
				return Contents{}, err
			}
		}
	}
	now := f.contents
	now.Flaws = slices.Clone(now.Flaws)
	for _, name := range lists.SortedKeys(f.found) {
		if was := f.found[name].Bytes; sizes[name] != was {
			now.flaw("%s has changed from %d to %d bytes", name, was, sizes[name])
		}
		if f.listedIn[name] == "" {
			now.Unfinished = append(now.Unfinished, name+" is in no manifest")
		}
	}
	return now, nil
}

func (f *files) readFile(ctx context.Context, name string) error {
	body, err := f.store.get(ctx, f.dir+name)
	if err != nil {
		return err
	}
	var rows [][]byte
	switch {
	case strings.HasPrefix(name, "_rejected/"):
		f.contents.flaw("%s has rejected rows: %s", name, body)
	case path.Ext(name) == "."+string(Parquet):
		if rows, err = f.job.parquetRows(body); err != nil {
			f.contents.flaw("%s is not Parquet: %v", name, err)
		}
	default:
		rows = slices.Collect(bytes.Lines(body))
	}
	for _, row := range rows {
		f.contents.add(name, bytes.TrimSpace(row))
	}
	f.found[name] = file{name, len(rows), len(body)}
	return nil
}

func (f *files) readManifest(ctx context.Context, name string) error {
	body, err := f.store.get(ctx, f.dir+"_manifests/"+name)
	if err != nil {
		return err
	}
	f.manifests[name] = true
	var manifest struct {
		Region string
		Files  []file
	}
	if err := json.Unmarshal(body, &manifest); err != nil {
		f.contents.flaw("manifest %s: %v", name, err)
	}
	for _, listed := range manifest.Files {
		switch found, ok := f.found[listed.Path]; {
		case !ok:
			f.contents.flaw("manifest %s lists %s, which is not there", name, listed.Path)
		case found != listed:
			f.contents.flaw("manifest %s says %+v, but the file is %+v", name, listed, found)
		case f.listedIn[listed.Path] != "":
			f.contents.flaw("manifests %s and %s both list %s", f.listedIn[listed.Path], name, listed.Path)
		}
		f.listedIn[listed.Path] = name
		for i := range f.contents.Versions {
			if v := &f.contents.Versions[i]; v.Place == listed.Path {
				v.Region = manifest.Region
			}
		}
	}
	return nil
}
