package zone

import (
	"testing"
	"time"
)

func TestEveryZoneLoads(t *testing.T) {
	t.Setenv("ZONEINFO", "/nowhere")
	names := Names()
	if len(names) < 500 {
		t.Fatalf("%d zones", len(names))
	}
	for _, name := range names {
		if _, err := Load(name); err != nil {
			t.Error(err)
		}
	}
	for _, name := range []string{"Local", "Nowhere/At_All", "../etc/passwd", "Europe", "europe/zurich"} {
		if _, err := Load(name); err == nil {
			t.Errorf("%s is a zone", name)
		}
	}
	zurich, err := Load("Europe/Zurich")
	if err != nil {
		t.Fatal(err)
	}
	if got := time.Date(2024, 7, 1, 12, 0, 0, 0, zurich).UTC().Hour(); got != 10 {
		t.Errorf("noon in July is %d UTC", got)
	}
}
