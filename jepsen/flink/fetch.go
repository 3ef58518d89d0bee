// Package flink fetches a real Flink, asks it what queries give, and runs streaming scripts in it. It needs Java 25 and Maven.
package flink

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed pom.xml
var pom []byte

// Fetch has Maven fetch Flink and compiles a class against it, unless that was done before. It returns the folder of the class, which has
// Flink in its folder jars.
func Fetch(ctx context.Context, class string, java []byte) (dir string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(cache, "watershed-flink", fmt.Sprintf("%.8x", sha256.Sum256(slices.Concat(pom, java))))
	if _, err := os.Stat(filepath.Join(dir, class+".class")); !errors.Is(err, fs.ErrNotExist) {
		return dir, err
	}
	err = errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o644), os.WriteFile(filepath.Join(dir, class+".java"), java, 0o644))
	if err != nil {
		return "", err
	}
	for _, line := range []string{"mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=jars", "javac -cp jars/* " + class + ".java"} {
		words := strings.Fields(line)
		cmd := exec.CommandContext(ctx, words[0], words[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w: %s", line, err, out)
		}
	}
	return dir, nil
}
