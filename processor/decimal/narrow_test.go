package decimal_test

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decimal"
)

// A line has an operation, its operands, and the result of rust_decimal 1.43, with which RisingWave computes.
func TestDecimalsOf96BitsHaveRisingWavesDigits(t *testing.T) {
	recorded, err := os.ReadFile("testdata/narrow")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(recorded)) {
		words := strings.Fields(line)
		a, _ := crdt.ParseDecimal(words[1])
		b, _ := crdt.ParseDecimal(words[2])
		var got crdt.Value
		switch words[0] {
		case "+":
			got = decimal.Add96(a, b)
		case "*":
			got = decimal.Multiply96(a, b)
		case "/":
			got = decimal.Divide96(a, b)
		case "sqrt":
			got = decimal.Sqrt96(a)
		case "text":
			got = decimal.Fit96(a)
		default:
			size := map[string]int{"real": 32, "double": 64}[words[0]]
			f, _ := strconv.ParseFloat(words[1], size)
			got = decimal.OfFloat96(f, size)
		}
		if text := string(got.AppendJSON(nil)); text != words[len(words)-1] {
			t.Errorf("%s: got %s", words, text)
		}
	}
}
