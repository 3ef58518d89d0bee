package provider

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/region/base/config"
)

func TestTheNameIsTheFirstClaimThatATokenHas(t *testing.T) {
	r := newRig(t)
	service := claims{"email": nil, "email_verified": nil, "sub": "Etl"}
	r.expect(r.token(service), "or to a list such as")
	r.config.NameClaim = config.Claims{"email", "sub"}
	r.expect(r.token(service), "Etl[pay] <nil>")
	r.expect(r.token(claims{"email": "Ana@Example.org", "sub": "1"}), accepted)
	r.expect(r.token(claims{"email_verified": false, "sub": "1"}), "has not verified")
	r.expect(r.token(claims{"email": "ana\n", "sub": "1"}), "has no name")
}

func TestTeamsIgnoreLetterCaseOnlyInTheASCIIOfAnAddress(t *testing.T) {
	for _, x := range []struct {
		user, listed string
		is           bool
	}{
		{"kim@example.org", "Kim@Example.org", true},
		{"\u212Aim@example.org", "kim@example.org", false},
		{"00uAb", "00uab", false},
		{"00uAb", "00uAb", true},
		{"kim", "", false},
	} {
		if (User{Name: Canonical(x.user)}).Is(x.listed) != x.is {
			t.Errorf("%q is %q: want %t", x.user, x.listed, x.is)
		}
	}
}

func TestASignInDoesWithoutUserInfoIfTheNameIsKnown(t *testing.T) {
	r := newRig(t)
	r.config.Console = &config.SignIn{}
	r.config.NameClaim = config.Claims{"email", "sub"}
	refusing := func() (claims, error) { return nil, errors.New("401") }
	u, err := r.describe(claims{"sub": "1", "email": "ana@example.org", "email_verified": true}, refusing)
	if err != nil || u.Name != "ana@example.org" || !strings.Contains(u.NoGroups, "401") {
		t.Errorf("%+v, %v", u, err)
	}
	for _, said := range []claims{{"sub": "1"}, {"sub": "1", "email": "ana@example.org"}} {
		if u, err := r.describe(said, refusing); err == nil {
			t.Errorf("%v signs in as %s", said, u.Name)
		}
	}
}

func TestASessionHasTheNameOfItsAccessToken(t *testing.T) {
	r := newRig(t)
	r.config.NameClaim = nil
	for audience, want := range map[string]string{"watershed": "ana@example.org", "wiki": "00u1"} {
		u, err := r.userOf(claims{"sub": "00u1"}, r.time)
		r.must(err)
		r.addAccessToken(&u, "opaque")
		r.addAccessToken(&u, r.token(claims{"aud": audience, "sub": "Ana@example.org", "email": nil}))
		if u.Name != want || !u.Is("00u1") || u.Is("ana@example.org") != (audience == "watershed") || fmt.Sprint(u.Aliases) != "[00u1 ana@example.org]" {
			t.Errorf("with a token for %s: %+v", audience, u)
		}
	}
}
