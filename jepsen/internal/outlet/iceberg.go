package outlet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/watershed-db/watershed/jepsen/iceberg"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// namespace holds the tables of Iceberg.
const namespace = "jepsen"

// Iceberg returns a table of the stage's Lake, which must be set. A committer fills it from a files sink.
func Iceberg(s *stage.Stage, job Job) (Outlet, error) {
	dir, name := filepath.Join(s.Dir, stage.LakeFolder), strings.ReplaceAll(job.Name, "-", "_")
	addTarget(s, "files", "lake", dir)
	if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
		return Outlet{}, err
	}
	o := Outlet{Kind: "Iceberg", Host: schedule.Iceberg, Relayed: true, Entry: fmt.Sprintf("{files: {target: lake, path: %s, every: 1s}}", name),
		Reader: &icebergTable{lake: s.Lake, name: name, job: job, manifests: map[string][]string{}, read: map[string]bool{}}}
	return o, s.Lake.Commit(filepath.Join(dir, name), namespace+"."+name)
}

// icebergTable reads a table as Iceberg's specification says, without the committer's library. The table may only grow.
type icebergTable struct {
	lake *iceberg.Lake
	name string
	job  Job

	manifests map[string][]string // the data files of each
	read      map[string]bool     // data files
	contents  Contents
}

// Read implements Reader.
func (t *icebergTable) Read(ctx context.Context) (Contents, error) {
	if err := t.lake.Err(); err != nil {
		return Contents{Flaws: []string{err.Error()}}, nil
	}
	list, err := t.manifestList(ctx)
	if err != nil {
		return Contents{}, err
	}
	files, err := t.dataFiles(list)
	if err != nil {
		return Contents{}, err
	}
	return t.take(files)
}

// manifestList returns that of the current snapshot, or "" if there is none yet.
func (t *icebergTable) manifestList(ctx context.Context) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.lake.URL+"/v1/namespaces/"+namespace+"/tables/"+t.name, nil)
	if err != nil {
		return "", err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the catalog says of table %s: %s", t.name, response.Status)
	}
	var table struct {
		Metadata struct {
			Current   int64 `json:"current-snapshot-id"`
			Snapshots []struct {
				ID   int64  `json:"snapshot-id"`
				List string `json:"manifest-list"`
			}
		}
	}
	err = json.NewDecoder(response.Body).Decode(&table)
	for _, s := range table.Metadata.Snapshots {
		if s.ID == table.Metadata.Current {
			return s.List, err
		}
	}
	return "", err
}

// dataFiles returns the files of a snapshot, each as often as a scan reads it.
func (t *icebergTable) dataFiles(list string) (files []string, err error) {
	if list == "" {
		return nil, nil
	}
	type manifest struct {
		Path string `avro:"manifest_path"`
	}
	type entry struct {
		Status int32 `avro:"status"`
		File   struct {
			Path string `avro:"file_path"`
		} `avro:"data_file"`
	}
	const deleted = 2
	manifests, err := readAvro[manifest](list)
	if err != nil {
		return nil, err
	}
	for _, m := range manifests {
		if t.manifests[m.Path] == nil {
			entries, err := readAvro[entry](m.Path)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				if e.Status != deleted {
					t.manifests[m.Path] = append(t.manifests[m.Path], e.File.Path)
				}
			}
		}
		files = append(files, t.manifests[m.Path]...)
	}
	return files, nil
}

// take reads the new ones of a snapshot's files.
func (t *icebergTable) take(files []string) (Contents, error) {
	listed := map[string]bool{}
	for _, name := range files {
		if listed[name] {
			t.contents.flaw("the table has %s twice", name)
		}
		listed[name] = true
		if t.read[name] {
			continue
		}
		body, err := os.ReadFile(local(name))
		if err != nil {
			return Contents{}, err
		}
		rows, err := t.job.parquetRows(body)
		if err != nil {
			t.contents.flaw("%s is not Parquet: %v", name, err)
		}
		for _, row := range rows {
			t.contents.add(filepath.Base(name), row)
		}
		t.read[name] = true
	}
	for name := range t.read {
		if !listed[name] {
			t.contents.flaw("the table has lost %s", name)
			delete(t.read, name)
		}
	}
	return t.contents, nil
}

// local returns the path in a file's URL.
func local(url string) string { return filepath.Clean(strings.TrimPrefix(url, "file:")) }

func readAvro[T any](url string) (all []T, err error) {
	file, err := os.Open(local(url))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	r, err := ocf.NewReader(file, ocf.WithDecodeOpts(avro.SkipUnknown()))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	defer r.Close()
	for {
		var record T
		if err := r.Decode(&record); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", url, err)
		}
		all = append(all, record)
	}
}
