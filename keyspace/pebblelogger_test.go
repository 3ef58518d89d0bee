package keyspace

import (
	"bytes"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/hashicorp/go-hclog"
)

func TestTheMessagesOfTheDatabaseQuoteNoKey(t *testing.T) {
	w := sstable.NewWriter(&objstorage.MemObj{}, sstable.WriterOptions{})
	defer w.Close()
	if err := w.Set([]byte("card 4222"), nil); err != nil {
		t.Fatal(err)
	}
	disorder := w.Set([]byte("card 4111"), nil)
	if disorder == nil || !strings.Contains(disorder.Error(), "4111") {
		t.Fatalf("a key out of order gives the error %v", disorder)
	}

	var out bytes.Buffer
	logger := pebbleLogger{Logger: hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true})}
	logger.Errorf("bound violation: %q", []byte("card 4111"))
	logger.Errorf("flush: %v", &fs.PathError{Op: "write", Path: "000007.sst", Err: syscall.ENOSPC})
	logger.Error(databaseError{disorder}.Error())
	for text, want := range map[string]bool{"card": false, "bound violation": true, "000007.sst: no space": true, "increasing order": true} {
		if strings.Contains(out.String(), text) != want {
			t.Errorf("the log has %q: %t\n%s", text, !want, &out)
		}
	}
}
