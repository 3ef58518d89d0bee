package provider

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/watershed-db/watershed/internal/lists"
)

const maxName = 255

// aliasClaims are those in which providers name a user. Users can edit some of them, so they only ever take access away.
var aliasClaims = []string{"sub", "email", "preferred_username", "upn", "unique_name", "uid", "oid"}

// User is a person or a program, as the provider describes it. A session stores its JSON.
type User struct {
	Name string `json:"name"`
	// SignInName is the name in the ID token of a session, if the access token has another. Teams may list either.
	SignInName string `json:"sign_in_name,omitempty"`
	// Subjects are the values of sub, which some providers vary between kinds of tokens.
	Subjects []string `json:"subjects,omitempty"`
	// Aliases are all names of the user, in lower case and sorted. A session of an older build has none.
	Aliases []string `json:"aliases,omitempty"`
	Groups  []string `json:"groups"`
	// NoGroups says why the provider has told no groups, if that is known.
	NoGroups string    `json:"no_groups,omitempty"`
	Until    time.Time `json:"until"`
}

// Is reports whether a team that lists a name means this user.
func (u User) Is(name string) bool {
	name = Canonical(name)
	return name != "" && (name == Canonical(u.Name) || name == u.SignInName)
}

// IDs returns the subjects and the names by which teams know the user. Unlike other aliases, users can't edit them.
func (u User) IDs() []string {
	return slices.DeleteFunc(append([]string{u.Name, u.SignInName}, u.Subjects...), func(id string) bool { return id == "" })
}

// Canonical returns an email address in lower case, and any other name as it is. It changes only ASCII: Unicode's rules would turn
// the Kelvin sign into a k, and so one person's address into another's.
func Canonical(name string) string {
	if !strings.Contains(name, "@") {
		return name
	}
	return strings.Map(func(r rune) rune {
		if r <= unicode.MaxASCII {
			return unicode.ToLower(r)
		}
		return r
	}, name)
}

// claims is what the provider says of a user.
type claims map[string]any

// at returns the claim of a name, or else that at a path such as realm_access.roles.
func (c claims) at(name string) any {
	first, rest, nested := strings.Cut(name, ".")
	if inner, ok := c[first].(map[string]any); ok && nested && c[name] == nil {
		return claims(inner).at(rest)
	}
	return c[name]
}

// name returns a claim if it can be a name, and "" otherwise.
func (c claims) name(claim string) string {
	name, _ := c.at(claim).(string)
	if len(name) > maxName || strings.ContainsFunc(name, unicode.IsControl) {
		return ""
	}
	return name
}

// groups returns a claim as a list.
func (c claims) groups(claim string) (list []string) {
	switch groups := c.at(claim).(type) {
	case string:
		list = []string{groups}
	case []any:
		for _, g := range groups {
			if text, ok := g.(string); ok {
				list = append(list, text)
			}
		}
	}
	return list
}

// omits reports whether a claim is left out for its size, as Entra ID does with more than 200 groups.
func (c claims) omits(claim string) bool {
	elsewhere, _ := c["_claim_names"].(map[string]any)
	return c.at(claim) == nil && (elsewhere[claim] != nil || (claim == "groups" && c["hasgroups"] != nil))
}

func (p *Provider) nameClaims() []string {
	if len(p.config.NameClaim) == 0 || p.config.NameClaim[0] == "" {
		return []string{"sub"}
	}
	return p.config.NameClaim
}

// nameClaim returns the first of the name's claims that the provider has told, or "".
func (p *Provider) nameClaim(said claims) string {
	claim, _ := lists.Find(p.nameClaims(), func(claim string) bool { return said.at(claim) != nil && said.at(claim) != "" })
	return claim
}

func (p *Provider) groupsClaim() string { return cmp.Or(p.config.GroupsClaim, "groups") }

// lacksVerification reports whether the provider must say if it has verified the user's name, and does not.
func (p *Provider) lacksVerification(said claims) bool {
	return p.nameClaim(said) == "email" && !p.config.TrustEmail && said["email_verified"] == nil
}

func (p *Provider) userOf(said claims, until time.Time) (User, error) {
	claim := p.nameClaim(said)
	name := said.name(claim)
	if name == "" {
		return User{}, fmt.Errorf("the token has no name in its claim %s: set `access.oidc.name_claim` to a claim that has the user's name, or to a list such as [email, sub]",
			cmp.Or(claim, strings.Join(p.nameClaims(), " or ")))
	}
	if p.lacksVerification(said) {
		return User{}, fmt.Errorf("the token of %s lacks the claim email_verified: set access.oidc.trust_email to accept it, but only if users can't choose their own email addresses at the OIDC provider", name)
	}
	if verified, told := said["email_verified"]; told && claim == "email" && verified != true && verified != "true" {
		return User{}, fmt.Errorf("the OIDC provider has not verified the email address %s", name)
	}
	u := User{Name: Canonical(name), Groups: said.groups(p.groupsClaim()), Until: until}
	if said.omits(p.groupsClaim()) {
		u.NoGroups = "the provider has left the groups out, since there are too many: have it send only the application's groups, " +
			"or use app roles with access.oidc.groups_claim: roles"
	}
	p.addAliases(&u, said)
	return u, nil
}

// addAliases adds the names in a token to those of its user.
func (p *Provider) addAliases(u *User, said claims) {
	if subject := said.name("sub"); subject != "" && !slices.Contains(u.Subjects, subject) {
		u.Subjects = append(u.Subjects, subject)
	}
	for _, claim := range slices.Concat(p.nameClaims(), aliasClaims) {
		if name := said.name(claim); name != "" {
			u.Aliases = append(u.Aliases, strings.ToLower(name))
		}
	}
	slices.Sort(u.Aliases)
	u.Aliases = slices.Compact(u.Aliases)
}
