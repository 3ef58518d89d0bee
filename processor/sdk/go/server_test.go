package processor

import (
	"fmt"
	"hash/crc32"
	"os"
	"testing"
)

func TestTheBuildIsAChecksumOfTheWholeProgram(t *testing.T) {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := build(), fmt.Sprintf("%08x", crc32.ChecksumIEEE(program)); got != want {
		t.Errorf("the build is %q, want %q", got, want)
	}
}
