package deploy

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/log/embedded"
)

const version = "v9.8.7-rc.1"

// unpack writes the files of an archive to a folder, with their owners if the test may do that.
func unpack(t *testing.T, r io.Reader, dir string) (names []string) {
	t.Helper()
	for files := tar.NewReader(r); ; {
		h, err := files.Next()
		if err == io.EOF {
			return names
		}
		ok(t, err)
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		names = append(names, strings.TrimSuffix(h.Name, "/"))
		if h.Typeflag == tar.TypeDir {
			ok(t, os.MkdirAll(path, 0o755))
		} else {
			ok(t, os.MkdirAll(filepath.Dir(path), 0o755))
			content, err := io.ReadAll(files)
			ok(t, errors.Join(err, os.WriteFile(path, content, 0o644)))
		}
		if os.Getuid() == 0 {
			ok(t, os.Chown(path, h.Uid, h.Gid))
		}
		ok(t, os.Chmod(path, h.FileInfo().Mode()))
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// This test builds one for this machine, and looks at all of it.
func TestAReleaseHasAStaticBinaryChecksumsAndABillOfMaterials(t *testing.T) {
	long.Test(t, "it builds a release")
	if runtime.GOOS != "linux" {
		leftout.Skip(t, "the release", "it is built on Linux")
	}
	dist := t.TempDir()
	name := fmt.Sprintf("watershed_%s_linux_%s", version, runtime.GOARCH)
	cmd := exec.CommandContext(t.Context(), "./release.sh", version, dist)
	cmd.Env = append(os.Environ(), "PLATFORMS=linux/"+runtime.GOARCH)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	file, err := os.Open(filepath.Join(dist, name+".tar.gz"))
	ok(t, err)
	defer file.Close()
	archive, err := gzip.NewReader(file)
	ok(t, err)
	unpacked := t.TempDir()
	names := unpack(t, archive, unpacked)
	binary := filepath.Join(unpacked, name, "watershed")

	t.Run("checksums", func(t *testing.T) { checkSums(t, dist) })
	t.Run("archive", func(t *testing.T) {
		for _, want := range []string{"LICENSE", "docs/operations/install.md", "man/watershed-job-apply.1", "completion/watershed.bash", "node.yaml", "watershed.service", "watershed-iceberg@.service"} {
			if !slices.Contains(names, name+"/"+want) {
				t.Errorf("%s is not in the archive", want)
			}
		}
		out, err := exec.CommandContext(t.Context(), binary, "version", "--output", "json").Output()
		ok(t, err)
		var says struct{ Version, Revision string }
		ok(t, json.Unmarshal(out, &says))
		git, err := os.Stat("../.git")
		ok(t, err)
		if says.Version != version || git.IsDir() && len(says.Revision) != 40 { // Go does not look into a worktree that is linked
			t.Errorf("the binary is of %q, revision %q", says.Version, says.Revision)
		}
		f, err := elf.Open(binary)
		ok(t, err)
		defer f.Close()
		if f.Section(".interp") != nil {
			t.Error("the binary needs libraries")
		}
	})
	t.Run("bill of materials", func(t *testing.T) { checkMaterials(t, filepath.Join(dist, name+".cdx.json"), binary) })
	t.Run("image", func(t *testing.T) { checkImage(t, filepath.Join(dist, "watershed_"+version+"_image.tar"), binary) })
	t.Run("the committer for Iceberg", func(t *testing.T) {
		binary += "-iceberg"
		if out, err := exec.CommandContext(t.Context(), binary, "--version").Output(); err != nil || !strings.Contains(string(out), version) {
			t.Errorf("%v: %s", err, out)
		}
		checkMaterials(t, filepath.Join(dist, strings.Replace(name, "_", "-iceberg_", 1)+".cdx.json"), binary)
		image, root := imageOf(t, filepath.Join(dist, "watershed-iceberg_"+version+"_image.tar")), t.TempDir()
		config, err := image.ConfigFile()
		ok(t, err)
		content := mutate.Extract(image)
		defer content.Close()
		unpack(t, content, root)
		if read(t, filepath.Join(root, config.Config.Entrypoint[0])) != read(t, binary) {
			t.Error("the image starts another binary than the archive has")
		}
	})
}

func checkSums(t *testing.T, dist string) {
	listed := map[string]bool{"SHA256SUMS": true}
	for line := range strings.Lines(read(t, filepath.Join(dist, "SHA256SUMS"))) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		listed[name] = true
		if got := fmt.Sprintf("%x", sha256.Sum256([]byte(read(t, filepath.Join(dist, name))))); got != sum {
			t.Errorf("%s has the sum %s, not %s", name, got, sum)
		}
	}
	files, err := os.ReadDir(dist)
	ok(t, err)
	for _, f := range files {
		if !listed[f.Name()] {
			t.Errorf("%s has no sum", f.Name())
		}
	}
}

// checkMaterials fails the test unless a bill names all modules of a binary.
func checkMaterials(t *testing.T, bill, binary string) {
	var found struct {
		Metadata   struct{ Component struct{ Version string } }
		Components []struct{ Name, Version string }
	}
	ok(t, json.Unmarshal([]byte(read(t, bill)), &found))
	named := map[string]string{}
	for _, c := range found.Components {
		named[c.Name] = c.Version
	}
	info, err := buildinfo.ReadFile(binary)
	ok(t, err)
	for _, m := range info.Deps {
		if m.Replace != nil {
			m = m.Replace
		}
		if named[m.Path] != m.Version {
			t.Errorf("%s %s is listed as %q", m.Path, m.Version, named[m.Path])
		}
	}
	if len(info.Deps) < 10 || found.Metadata.Component.Version != version {
		t.Errorf("%d modules, of version %q", len(info.Deps), found.Metadata.Component.Version)
	}
}

// imageOf returns the only image of an archive.
func imageOf(t *testing.T, archive string) v1.Image {
	t.Helper()
	file, err := os.Open(archive)
	ok(t, err)
	defer file.Close()
	dir := t.TempDir()
	unpack(t, file, dir)
	index, err := layout.ImageIndexFromPath(dir)
	ok(t, err)
	for {
		m, err := index.IndexManifest()
		ok(t, err)
		if len(m.Manifests) != 1 {
			t.Fatalf("%d manifests", len(m.Manifests))
		}
		of := m.Manifests[0]
		if of.MediaType.IsImage() {
			if of.Platform == nil || of.Platform.OS != "linux" || of.Platform.Architecture != runtime.GOARCH {
				t.Errorf("the image is for %v", of.Platform)
			}
			image, err := index.Image(of.Digest)
			ok(t, err)
			return image
		}
		index, err = index.ImageIndex(of.Digest)
		ok(t, err)
	}
}

func checkImage(t *testing.T, archive, binary string) {
	image := imageOf(t, archive)
	config, err := image.ConfigFile()
	ok(t, err)
	if c := config.Config; c.User != "65532:65532" || !slices.Equal(c.Entrypoint, []string{"/usr/bin/watershed"}) || c.Labels["org.opencontainers.image.version"] != version {
		t.Errorf("the image is configured as %+v", c)
	}
	root := t.TempDir()
	ok(t, os.Chmod(root, 0o755))
	content := mutate.Extract(image)
	defer content.Close()
	unpack(t, content, root)
	var files []string
	ok(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files = append(files, strings.TrimPrefix(path, root))
		}
		return err
	}))
	if want := []string{"/etc/ssl/certs/ca-certificates.crt", "/usr/bin/watershed"}; !slices.Equal(files, want) {
		t.Errorf("the image has the files %q, want %q", files, want)
	}
	if read(t, filepath.Join(root, "usr/bin/watershed")) != read(t, binary) {
		t.Error("the image has another binary than the archive")
	}
	if os.Getuid() != 0 {
		leftout.Skip(t, "a node in the image", "only root can start it")
	}
	serveFrom(t, root, config.Config)
}

// serveFrom starts a node that has nothing but an image's files, as the image's user, until it is ready.
func serveFrom(t *testing.T, root string, c v1.Config) {
	broker, err := embedded.Start(embedded.Config{})
	ok(t, err)
	defer broker.Close()
	values := []string{"data: ./watershed-node", "data: /var/lib/watershed", "127.0.0.1:9092", broker.Addrs()[0]}
	var page string
	for _, usual := range []string{"7400", "7401", "7402"} {
		page = port.Address(port.For(t))
		values = append(values, "127.0.0.1:"+usual, page)
	}
	ok(t, os.WriteFile(filepath.Join(root, "etc/watershed/node.yaml"), []byte(strings.NewReplacer(values...).Replace(read(t, "node.yaml"))), 0o644))

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, c.Entrypoint[0], c.Cmd...)
	node.Dir, node.Env = c.WorkingDir, c.Env
	node.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: 65532, Gid: 65532}}
	log := new(strings.Builder)
	node.Stdout, node.Stderr = log, log
	ok(t, node.Start())
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for ready := false; !ready && ctx.Err() == nil; {
		<-tick.C
		if answer, err := http.Get("http://" + page + "/readyz"); err == nil {
			ready = answer.StatusCode == http.StatusOK
			answer.Body.Close()
		}
	}
	ok(t, node.Process.Signal(syscall.SIGTERM))
	if err := node.Wait(); err != nil || ctx.Err() != nil {
		t.Errorf("the node ends with %v, %v:\n%s", err, ctx.Err(), log)
	}
}

// TestTheServiceIsValid: systemd takes every line of it.
func TestTheServiceIsValid(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		leftout.Skip(t, "the unit for systemd", "systemd is not installed")
	}
	unit := read(t, "watershed.service")
	if !strings.Contains(unit, "ExecStart=/usr/local/bin/watershed node --config /etc/watershed/node.yaml\n") {
		t.Error("it starts something else than docs/operations/install.md installs")
	}
	for name, unit := range map[string]string{"watershed.service": unit, "watershed-iceberg@rides.service": read(t, "watershed-iceberg@.service")} {
		file := filepath.Join(t.TempDir(), name)
		ok(t, os.WriteFile(file, []byte(regexp.MustCompile(`/usr/local/bin/\S+`).ReplaceAllString(unit, "/bin/true")), 0o644))
		if out, err := exec.CommandContext(t.Context(), analyze, "verify", file).CombinedOutput(); err != nil || len(out) > 0 { // it succeeds with unknown keys too
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
}
