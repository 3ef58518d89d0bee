package schema

import (
	"crypto/sha256"
	"testing"
)

// Go quotes a character that is newer than its tables with an escape, and Unicode 15.0 lacks this one.
func TestHashesDoNotDependOnTheUnicodeVersionOfGo(t *testing.T) {
	const newer, quoted = "\U0001fae9", `"\U0001fae9"`
	hashOf := func(text string) Hash {
		sum := sha256.Sum256([]byte(text))
		return Hash(sum[:])
	}
	enum := &Type{Kind: Enum, Name: newer, Symbols: []string{newer}, Fallback: newer}
	described := `enum "" ` + quoted + ` 0 0 [` + quoted + "] []\n"
	if enum.Pinned(NewWant(nil)) != hashOf(described+"[] "+quoted+" false\n") {
		t.Error("a reader's hash has changed")
	}
	record := &Type{Kind: Record, Fields: []Field{{Name: newer, Type: enum}}}
	if record.Written() != hashOf(`record "" "" 0 0 [] []`+"\n"+quoted+" 0 false [] 1\n"+described) {
		t.Error("a writer's hash has changed")
	}
}
