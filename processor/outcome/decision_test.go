package outcome

import (
	"reflect"
	"testing"
)

// Outside registers, judging and folding a record takes a quarter longer in `bench way`.
func TestADecisionFitsIntoRegisters(t *testing.T) {
	d := reflect.TypeFor[Decision]()
	if d.NumField() > 4 || reflect.TypeFor[flags]().NumField() > 4 || d.Size() > 32 {
		t.Errorf("a Decision has %d fields and %d bytes; want at most 32 bytes, and four fields in each struct", d.NumField(), d.Size())
	}
}
