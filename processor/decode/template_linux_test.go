package decode

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestTemplatesLoadNothingBehindThePage: a load from the page behind the record would end the process.
func TestTemplatesLoadNothingBehindThePage(t *testing.T) {
	needsVectors(t)
	size := os.Getpagesize()
	pages, err := syscall.Mmap(-1, 0, 2*size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Munmap(pages) }() // the test is over
	if err := syscall.Mprotect(pages[size:], syscall.PROT_NONE); err != nil {
		t.Fatal(err)
	}
	whole := `{"b":"` + strings.Repeat("x", 40) + `","a":-12.5,"user":false}`
	d, scanner := taught(t, []byte(whole), wantedJSON...), newJSON(t, wantedJSON...)
	for gap := range 2 * overRead {
		for n := range len(whole) + 1 {
			behind := pages[size-gap-n : size]
			copy(behind, whole[:n]+strings.Repeat("1", gap))
			if fitted := agree(t, d, scanner, behind[:n]); fitted != (n == len(whole)) {
				t.Fatalf("%q, %d bytes before the end: fitted is %v", behind[:n], gap, fitted)
			}
		}
	}
}
