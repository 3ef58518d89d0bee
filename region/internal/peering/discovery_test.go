package peering

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/access"
	"github.com/watershed-db/watershed/region/config"
)

// What can't be used of it, or is of a member that was restored since, is not.
func TestDamagedAddressFilesAreRefusedAndOldMembersIgnored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if book, err := readAddresses(dir); err != nil || len(book.Regions) != 0 {
		t.Fatalf("no file: %v, %v", book, err)
	}
	for text, want := range map[string]string{
		`{"version": 2}`:                    "format 2, and this build supports up to 1",
		`{"version": 1`:                     "is damaged",
		`{}`:                                "is damaged",
		strings.Repeat(" ", maxAddresses+1): "exceeds the limit",
	} {
		if err := os.WriteFile(filepath.Join(dir, addressesFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readAddresses(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
	c := config.Config{Data: dir, Region: "a", Shards: 1, Regions: []config.Region{{Name: "a", Member: 1}, {Name: "b", Member: 2, GRPC: []string{"b:0"}}}}
	text := `{"version": 1, "regions": [{"region": "b", "member": 1, "grpc": ["b:1"]}, {"region": "b", "member": 2, "grpc": ["b:2"]}]}`
	if err := os.WriteFile(filepath.Join(dir, addressesFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	guard, err := access.OfNode(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close()
	p := New(Options{Config: c, Guard: guard, Logger: hclog.NewNullLogger()})
	defer p.Close()
	(&discoverer{Peers: p}).load()
	if got := p.Directory.Addresses(crdt.RegionID("b")); !slices.Contains(got, "b:2") || slices.Contains(got, "b:1") {
		t.Errorf("dials %v", got)
	}
}
