// Command image makes a container image of a release: an archive in the OCI layout, with an image for each architecture.
// It needs no container engine. An image has the binary, the public root certificates, and folders for data and temporary
// files: no shell, and nothing else.
package main

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// nobody owns the data folder and runs the binary. Its id is not in use on a typical machine.
const nobody = 65532

func main() {
	out := flag.String("out", "watershed-image.tar", "the `file` to write")
	program := flag.String("program", "watershed", "the `name` of the binary and of the image")
	version := flag.String("version", "", "the release's `name`")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: image [--program NAME] --version NAME --out FILE ARCHITECTURE=BINARY...")
		flag.PrintDefaults()
	}
	flag.Parse()
	if err := build(*out, *program, *version, created(), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

// created returns the image's timestamp, so that the same release is always the same image.
func created() time.Time {
	seconds, _ := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
	return time.Unix(seconds, 0).UTC()
}

func build(out, program, version string, created time.Time, binaries []string) error {
	if version == "" || len(binaries) == 0 {
		return errors.New("building the image needs --version and at least one binary; see --help")
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, b := range binaries {
		arch, file, ok := strings.Cut(b, "=")
		if !ok {
			return fmt.Errorf("%q: want ARCHITECTURE=BINARY", b)
		}
		image, err := imageOf(arch, file, program, version, created)
		if err != nil {
			return fmt.Errorf("image for %s: %w", arch, err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image,
			Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}}})
	}
	dir, err := os.MkdirTemp("", "watershed-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	all, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	name := map[string]string{"org.opencontainers.image.ref.name": version, "io.containerd.image.name": "docker.io/library/" + program + ":" + version}
	if err := all.AppendIndex(index, layout.WithAnnotations(name)); err != nil {
		return err
	}
	return pack(out, dir, created)
}

// imageOf returns the image of a binary.
func imageOf(arch, binary, program, version string, created time.Time) (v1.Image, error) {
	content, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	files, err := root(program, content, created)
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil },
		tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: created}, CreatedBy: "deploy/image"}})
	if err != nil {
		return nil, err
	}
	return mutate.ConfigFile(image, configOf(image, arch, program, version, created))
}

func configOf(image v1.Image, arch, program, version string, created time.Time) *v1.ConfigFile {
	c, err := image.ConfigFile()
	if err != nil {
		panic(err) // the image was made here, of what was read
	}
	c = c.DeepCopy()
	c.OS, c.Architecture, c.Created = "linux", arch, v1.Time{Time: created}
	c.Config = v1.Config{
		User: fmt.Sprintf("%d:%[1]d", nobody), WorkingDir: "/var/lib/watershed",
		Entrypoint: []string{"/usr/bin/" + program},
		Env:        []string{"PATH=/usr/bin", "HOME=/var/lib/watershed"},
		Labels: map[string]string{
			"org.opencontainers.image.title":    program,
			"org.opencontainers.image.version":  version,
			"org.opencontainers.image.source":   "https://github.com/watershed-db/watershed",
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
	if program == "watershed" {
		c.Config.Cmd = []string{"node", "--config", "/etc/watershed/node.yaml"}
		c.Config.ExposedPorts = map[string]struct{}{"7400/tcp": {}, "7401/tcp": {}, "7402/tcp": {}}
		c.Config.Volumes = map[string]struct{}{"/var/lib/watershed": {}}
	}
	return c
}

// root returns the image's files, as a tar archive.
func root(program string, binary []byte, created time.Time) ([]byte, error) {
	var authorities bytes.Buffer
	for r := range bundle.Roots() {
		if r.Constraint != nil {
			continue // it is trusted for some certificates only, which a file can't say
		}
		if err := pem.Encode(&authorities, &pem.Block{Type: "CERTIFICATE", Bytes: r.Certificate}); err != nil {
			return nil, err
		}
	}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range []struct {
		name    string
		mode    int64
		owner   int
		content []byte
	}{
		{"etc/", 0o755, 0, nil},
		{"etc/ssl/", 0o755, 0, nil},
		{"etc/ssl/certs/", 0o755, 0, nil},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, 0, authorities.Bytes()},
		{"etc/watershed/", 0o755, 0, nil},
		{"tmp/", 0o1777, 0, nil},
		{"usr/", 0o755, 0, nil},
		{"usr/bin/", 0o755, 0, nil},
		{"usr/bin/" + program, 0o755, 0, binary},
		{"var/", 0o755, 0, nil},
		{"var/lib/", 0o755, 0, nil},
		{"var/lib/watershed/", 0o700, nobody, nil},
	} {
		h := &tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(f.content)), ModTime: created, Typeflag: tar.TypeReg}
		if strings.HasSuffix(f.name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.content); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

// pack writes the files of a folder into an archive.
func pack(out, dir string, created time.Time) error {
	file, err := os.Create(out)
	if err != nil {
		return err
	}
	w := tar.NewWriter(file)
	err = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Mode: 0o644, Size: int64(len(content)), ModTime: created}); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	return errors.Join(err, w.Close(), file.Close())
}
