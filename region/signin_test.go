package region

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/oauth2/clientcredentials"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/jepsen/oidc"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// signIn goes through the provider's pages as a browser does, and returns that browser and its last page.
func (d *tenants) signIn(user string) (curl, string) {
	web := d.regions[0].curl(0).with("", "")
	web.client.Jar, _ = cookiejar.New(nil)
	page := web.open("GET /console/sign-in?next=/console/jobs", "")
	for _, prompt := range []string{"login", "consent"} {
		next, err := web.client.PostForm(page.Request.URL.String(), url.Values{"prompt": {prompt}, "login": {user}, "password": {"any"}})
		d.must(err)
		defer next.Body.Close()
		page = next
	}
	text, err := io.ReadAll(page.Body)
	d.must(err)
	return web, string(text)
}

// asProgram returns a caller with a token that the provider has given for an audience.
func (d *tenants) asProgram(p *oidc.Provider, audience string) curl {
	defer http.DefaultClient.CloseIdleConnections()
	c := clientcredentials.Config{ClientID: "etl", ClientSecret: oidc.Secret, TokenURL: p.Issuer + "/token", EndpointParams: url.Values{"resource": {audience}}}
	token, err := c.Token(d.t.Context())
	d.must(err)
	folder := d.t.TempDir()
	d.must(secure.AddAuthorities(folder, d.authority.PEM()))
	d.must(secure.WriteFile(filepath.Join(folder, secure.TokenFile), []byte(token.AccessToken)))
	d.folders["etl"] = folder
	d.conns["etl"] = d.dial(folder, d.regions[0].config.Nodes[0].GRPC)
	return d.regions[0].curl(0).with(bearer, folder)
}

func TestPeopleAndProgramsLogInAtARealProviderAlsoOnItsBadDays(t *testing.T) {
	t.Parallel()
	long.Test(t, "it runs whole nodes")
	p := oidc.New(t, "..")
	secret := func(text string) string {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return "file:" + file
	}
	console := &config.SignIn{ClientID: "console", ClientSecret: secret(oidc.Secret), Scopes: []string{"groups"}, SessionKey: secret(strings.Repeat("k", 32))}
	d := newTenants(t, func(o *Options) { // they start while it is down
		o.Config.Access.OIDC = &config.OIDC{Issuer: p.Issuer, Audience: "urn:watershed", Console: console}
	}, "a", "b")
	a := d.regions[0]
	back := "https://" + a.config.Nodes[0].HTTP + "/console/signed-in"
	p.Start(back)
	d.must(access.TryProvider(t.Context(), a.nodes[0].node.o.Config))

	const list, rows = watershedv1.JobService_List_FullMethodName, "GET /v1/jobs/adverts/rows"
	program := d.asProgram(p, "urn:watershed")
	d.await("etl", list, &watershedv1.ListJobsRequest{}, "adverts")
	d.must(d.connectSQL("etl").Ping(t.Context()))
	program.expect("403 ", "GET /v1/jobs/payroll/rows", "")
	if got := d.asProgram(p, "urn:wiki").expect("401 ", rows, ""); !strings.Contains(got, "expectedaudience") {
		t.Errorf("another audience: %s", got)
	}
	ana, page := d.signIn("payroll-ana")
	if !strings.Contains(page, "/console/jobs/payroll") || strings.Contains(page, "adverts") {
		t.Fatalf("ana sees %s", page)
	}
	if _, page := d.signIn("sales-bo"); !strings.Contains(page, "sales-bo is in no team") {
		t.Errorf("bo sees %s", page)
	}
	if got := ana.expect("403 ", "GET /console/signed-in?code=x&state=y", ""); !strings.Contains(got, "notstartedinthisbrowser") {
		t.Errorf("another browser's sign-in: %s", got)
	}

	p.Kill()
	a.stop(0)
	a.start(0, Listeners{})
	program.expect("200 ", rows, "")
	ana.expect("200 ", "GET /v1/jobs/payroll/rows", "")
	if got := ana.send("GET /console/sign-in", ""); !strings.Contains(got, "providerdoesnotrespond") {
		t.Errorf("a sign-in without the provider: %s", got)
	}
	d.await("oncall", overviewMethod, &watershedv1.OverviewRequest{}, "Nobody can sign in")
	d.await("oncall", watershedv1.ClusterService_Flip_FullMethodName, &watershedv1.FlipRequest{To: "b"}, "epoch")

	p.Start(back)
	d.asProgram(p, "urn:watershed")
	d.await("etl", list, &watershedv1.ListJobsRequest{}, "adverts")
	program.expect("401 ", rows, "") // its key is withdrawn
	ana.expect("200 ", "GET /v1/jobs/payroll/rows", "")

	_, err := access.RefuseUser(d.tokens(), "Payroll-Ana")
	d.must(err)
	until(t, "ana's session to end", func(context.Context) error {
		if got := ana.send("GET /v1/jobs/payroll/rows", ""); !strings.HasPrefix(got, "401 ") {
			return errors.New(got)
		}
		return nil
	})
	d.await("oncall", watershedv1.OverviewService_Events_FullMethodName, &watershedv1.EventsRequest{}, "has ended the sessions of payroll-ana")
}
