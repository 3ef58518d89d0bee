package kube

import (
	"debug/elf"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
)

const module = "github.com/watershed-db/watershed/"

// buildImages makes archives in the host's folder, with the program that makes those of a release.
func (h *host) buildImages(binaries map[string]string) error {
	build := exec.Command("go", "build", "-o", h.folder+"/", module+"deploy/image", module+"jepsen/kube/"+pauseImage)
	if said, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", build, err, said)
	}
	for tag, binary := range binaries {
		if err := h.buildImage("watershed", tag, binary); err != nil {
			return err
		}
	}
	return h.buildImage(pauseImage, "1", filepath.Join(h.folder, pauseImage))
}

func (h *host) buildImage(program, tag, binary string) error {
	file, err := elf.Open(binary)
	if err != nil {
		return err
	}
	defer file.Close()
	if slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return fmt.Errorf("%s needs a C library, and an image has none: remove it, and build it with CGO_ENABLED=0", binary)
	}
	archive := filepath.Join(h.folder, program+"-"+tag+".tar")
	cmd := exec.Command(filepath.Join(h.folder, "image"), "--program", program, "--version", tag, "--out", archive, runtime.GOARCH+"="+binary)
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, said)
	}
	return nil
}

// importImages gives containerd the archives that buildImages has made.
func (m *Machine) importImages() {
	archives, err := filepath.Glob(filepath.Join(m.home, "*.tar"))
	m.must(err)
	m.await("containerd", func() error { return exec.Command("ctr", "version").Run() })
	for _, archive := range archives {
		m.do("ctr", "--namespace", "k8s.io", "images", "import", archive)
	}
}
