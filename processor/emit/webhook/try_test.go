package webhook

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/watershed-db/watershed/processor/emit"
)

func TestATrialForStuckRowsNeedsAResponseAndCallsNoHandler(t *testing.T) {
	r := receive(t)
	stuck := spec(t, "")
	stuck.Stuck = true
	if err := r.opener().(emit.Trier).Try(t.Context(), stuck); err != nil || len(r.of("")) > 0 {
		t.Fatalf("a healthy endpoint: %v, and %d requests", err, len(r.of("")))
	}

	mute := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	mute.Config.DisableGeneralOptionsHandler = true
	mute.Start()
	defer mute.Close()
	r.target["url"] = mute.URL + "/secret-path"
	r.want(r.opener().(emit.Trier).Try(t.Context(), stuck), "does not answer")
}
