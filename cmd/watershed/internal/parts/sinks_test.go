package parts

import (
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

func TestEveryKindOfSinkHasAnOpener(t *testing.T) {
	all := newOpeners(nil, &cluster{}, nil, nil)
	for _, kind := range sinks.Kinds {
		if all[kind.Name] == nil {
			t.Errorf("newOpeners lacks the kind %s", kind.Name)
		}
		if _, ok := all[kind.Name].(emit.Pinger); !ok && len(kind.Settings) > 0 {
			t.Errorf("the targets of the kind %s can't be checked", kind.Name)
		}
	}
	if len(all) != len(sinks.Kinds) {
		t.Errorf("there are %d openers for %d kinds", len(all), len(sinks.Kinds))
	}
}
