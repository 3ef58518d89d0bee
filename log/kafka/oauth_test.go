package kafka

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/oidc"
	"github.com/watershed-db/watershed/log/oauth"
)

func TestARealProviderGivesATokenForTheRightSecret(t *testing.T) {
	long.Test(t, "it starts a provider")
	p := oidc.New(t, "../..")
	p.Start(p.Issuer)
	s := &SASL{Mechanism: oauthBearer, Client: &oauth.Client{TokenURL: p.Issuer + "/token", ID: "etl", Secret: "env:SECRET", Parameters: map[string]string{"resource": "urn:kafka"}}}
	t.Setenv("SECRET", oidc.Secret)
	if got := first(t, s, "broker:9092"); !strings.Contains(got, "auth=Bearer eyJ") {
		t.Errorf("%q has no JWT", got)
	}
	t.Setenv("SECRET", "wrong")
	token, _ := tokensOf(s)
	if _, err := token(t.Context()); !refused(err) || !strings.Contains(err.Error(), "invalid_client") {
		t.Errorf("a wrong secret: %v", err)
	}
}
