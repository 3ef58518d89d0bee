package checkpoint

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/objects"
)

func TestAFileCountsAsMemoryWhileItIsUploaded(t *testing.T) {
	w, memory := newWorld(t, new(objects.Memory), 1, "n1"), new(budgettest.Memory)
	w.uploads["n1"].o.Memory = memory
	w.writeAll(1)
	w.store.Hook = func(method, key string) error {
		if method == "Upload" && strings.Contains(key, "/tables/") {
			return errors.New("the store is away")
		}
		return nil
	}
	if _, err := w.keeper("n1", Policy{}).Checkpoint(t.Context()); err == nil {
		t.Error("the upload has not failed")
	}
	memory.WantReleased(t, 1)
}
