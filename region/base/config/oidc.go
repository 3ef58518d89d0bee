package config

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log/oauth"
)

// OIDC names the provider whose tokens a node takes.
type OIDC struct {
	Issuer      string `yaml:"issuer"`
	Audience    string `yaml:"audience"`
	NameClaim   Claims `yaml:"name_claim,omitempty"`   // the first that a token has; none: sub
	GroupsClaim string `yaml:"groups_claim,omitempty"` // "": groups
	CA          string `yaml:"ca,omitempty"`           // "": the system's authorities
	// TrustEmail takes an email as a name without the claim email_verified, which some providers never send.
	TrustEmail bool `yaml:"trust_email,omitempty"`
	// Console lets people sign in to the console at the provider.
	Console *SignIn `yaml:"console,omitempty"`
}

// Claims are names of claims. A file may have a single one in place of the list.
type Claims []string

// SignIn is the console as a client of the provider. It holds names of secrets, never secrets.
type SignIn struct {
	ClientID     string   `yaml:"client_id"`
	ClientSecret string   `yaml:"client_secret,omitempty"` // "": a public client
	Scopes       []string `yaml:"scopes,omitempty"`        // besides openid
	Session      Duration `yaml:"session,omitempty"`       // 0: 8h
	// SessionKey signs sessions. Without it that key follows from tls.key.
	SessionKey string `yaml:"session_key,omitempty"`
}

// OAuthClient says where a client gets its tokens, by the grant of client credentials. Secret is the name of a secret.
type OAuthClient = oauth.Client

func (k *checker) oidc(a *Access) {
	const at = "access.oidc"
	o := a.OIDC
	if o == nil {
		return
	}
	k.refuse(a.Tokens == "", at, "access.tokens as well, whose teams define what each group may do", "grants nobody access")
	k.privateURL(at+".issuer", o.Issuer)
	k.refuse(o.Audience == "", at+".audience", "what the claim aud says in tokens for this deployment", "is empty")
	k.refuse(len(o.NameClaim) > 1 && slices.Contains(o.NameClaim, ""), at+".name_claim", "names of claims, such as [email, sub]", "has an empty one")
	c := o.Console
	if c == nil {
		return
	}
	k.refuse(c.ClientID == "", at+".console.client_id", "the console's id at the provider", "is empty")
	for field, name := range map[string]string{"client_secret": c.ClientSecret, "session_key": c.SessionKey} {
		k.refuse(name != "" && !namesSecret(name), at+".console."+field, "env:NAME or file:PATH", "is not the name of a secret")
	}
	if c.Session != 0 {
		between(k, at+".console.session", c.Session.D(), time.Minute, 7*24*time.Hour)
	}
}

func (k *checker) oauthClient(at string, c *OAuthClient) {
	k.privateURL(at+".token_url", c.TokenURL)
	k.refuse(c.ID == "", at+".id", "the client's id at the provider", "is empty")
	k.refuse(c.Secret.Validate() != nil, at+".secret", "env:NAME or file:PATH", "is not the name of a secret")
}

// privateURL does not quote the address, which may hold a password.
func (k *checker) privateURL(path, address string) {
	k.refuse(!secure.IsPrivateURL(address), path, "https://HOST/PATH without a user, or http:// on this machine", "is not a valid address")
}
