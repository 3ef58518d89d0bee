package pulsar

import (
	"bytes"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

func testLogger(t testing.TB) hclog.Logger {
	if os.Getenv("WATERSHED_TEST_LOG") == "" {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Name: t.Name(), Level: hclog.Debug})
}

func TestAConfigurationGetsItsDefaultsOrIsRefusedWithoutItsText(t *testing.T) {
	for config, want := range map[Config]string{
		{URL: "pulsar://h:6650"}:                              "pulsar://h:6650 http://h:8080 public/default",
		{URL: "pulsar+ssl://h:6651/a/b/"}:                     "pulsar+ssl://h:6651 https://h:8443 a/b",
		{URL: "pulsar://h:6650", AdminURL: "https://x/"}:      "pulsar://h:6650 https://x public/default",
		{URL: "http://h"}:                                     "the Pulsar URL must be",
		{URL: "pulsar://me:hush@h"}:                           "the Pulsar URL must be",
		{URL: "pulsar://h/hush"}:                              "the path of the Pulsar URL",
		{URL: "pulsar://h", CA: "file:ca"}:                    "TLS is configured",
		{URL: "pulsar+ssl://h", AdminURL: "http://hush:8080"}: "the Pulsar admin URL must be https",
	} {
		e, err := config.addresses()
		got := e.service + " " + e.admin + " " + e.namespace
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%+v gives %q, want %q", config, got, want)
		}
	}
}

func bundleOf(value []byte) *message {
	return &message{size: 1, Record: log.Record{Value: value, Headers: []crdt.Header{bundleHeader}}}
}

func TestABundleKeepsItsBytesAndItsRecords(t *testing.T) {
	m := log.Message{Key: []byte{}, Headers: []crdt.Header{{Key: "b", Value: []byte{0xff}}, {Key: "a"}}}
	stored := appendBundled(nil, &m)
	if want := "\x01\x00\x02\x02b\x02\xff\x02a\x00"; string(stored) != want {
		t.Errorf("the bundle is %q, want %q", stored, want)
	}
	got, ok := unbundle(bundleOf(bytes.Repeat(stored, 2)))
	if want := []log.Record{{Key: m.Key, Headers: m.Headers}, {Offset: 1, Key: m.Key, Headers: m.Headers}}; !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("its records are %+v, want %+v", got, want)
	}
	for n := range len(stored) {
		if _, ok := unbundle(bundleOf(stored[:n])); ok {
			t.Errorf("its first %d bytes pass for a bundle", n)
		}
	}
}

func FuzzBundle(f *testing.F) {
	f.Add([]byte("\x01\x00\x02\x02b\x02\xff\x02a\x00"))
	f.Fuzz(func(t *testing.T, value []byte) {
		records, ok := unbundle(bundleOf(value))
		if !ok {
			return
		}
		var again []byte
		for _, r := range records {
			again = appendBundled(again, &log.Message{Key: r.Key, Value: r.Value, Headers: r.Headers})
		}
		if got, _ := unbundle(bundleOf(again)); !reflect.DeepEqual(got, records) {
			t.Errorf("%+v come back as %+v", records, got)
		}
	})
}
