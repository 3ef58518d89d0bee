package port

import (
	"net"
	"testing"
)

func TestAPortIsGivenOnce(t *testing.T) {
	given := map[int]bool{}
	for range 200 { // by chance alone, two of so many would be equal
		p := For(t)
		if given[p] {
			t.Fatalf("port %d was given twice", p)
		}
		given[p] = true
	}
}

func TestAPortInUseIsNotFree(t *testing.T) {
	p := For(t)
	l, err := net.Listen("tcp", Address(p))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if free(p) {
		t.Errorf("port %d counts as free, though the test listens on it", p)
	}
}
