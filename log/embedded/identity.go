package embedded

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/durable"
)

// FormerID is the id that all embedded brokers once had, so it identifies none of them.
const FormerID = "watershed-embedded"

// Shared reports whether an id is common to many brokers: FormerID, or kfake's default.
func Shared(id string) bool { return id == FormerID || id == "kfake" }

// newID returns a cluster id as Kafka makes them.
func newID() string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// identify gives the broker of a folder an id of its own where it still has the former one. The broker keeps its id in the folder.
func identify(dir string) error {
	name := filepath.Join(dir, "meta.json")
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var meta map[string]any
	if err := json.Unmarshal(b, &meta); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if meta["cluster_id"] != FormerID {
		return nil
	}
	meta["cluster_id"] = newID()
	if b, err = json.Marshal(meta); err != nil {
		return err
	}
	return durable.Replace(name, name+".tmp", b, 0o644)
}
