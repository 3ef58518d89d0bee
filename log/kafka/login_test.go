package kafka

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
)

func first(t *testing.T, s *SASL, broker string) string {
	t.Helper()
	m, err := mechanismOf(s)
	if err != nil {
		t.Fatal(err)
	}
	_, said, err := m.Authenticate(t.Context(), broker)
	if err != nil {
		t.Fatal(err)
	}
	return m.Name() + " " + string(said)
}

// A token is read again for each login, so nobody has to announce a new one.
func TestATokenIsReadForEachLogin(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	s := &SASL{Mechanism: oauthBearer, Token: log.Secret("file:" + file), Extensions: map[string]string{"logicalCluster": "one"}}
	if _, err := mechanismOf(s); err == nil || !strings.Contains(err.Error(), "sasl.token") {
		t.Errorf("without a file: %v", err)
	}
	for _, token := range []string{"old", "new"} {
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		want := "OAUTHBEARER n,,\x01auth=Bearer " + token + "\x01logicalCluster=one\x01\x01"
		if got := first(t, s, "broker:9092"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// The environment decides who a node is to AWS, and the broker's name decides the AWS region.
func TestAnIAMLoginUsesTheEnvironmentsKeysAndTheBrokersRegion(t *testing.T) {
	none := filepath.Join(t.TempDir(), "none")
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": none, "AWS_SHARED_CREDENTIALS_FILE": none, "AWS_PROFILE": "",
		"AWS_ACCESS_KEY_ID": "AKEY", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "session",
	} {
		t.Setenv(name, value)
	}
	said, ok := strings.CutPrefix(first(t, &SASL{Mechanism: mskIAM}, "b-1.cluster.abc.c2.kafka.eu-west-1.amazonaws.com:9098"), "AWS_MSK_IAM ")
	var fields map[string]string
	if err := json.Unmarshal([]byte(said), &fields); err != nil || !ok {
		t.Fatal(said, err)
	}
	if c := fields["x-amz-credential"]; !strings.HasPrefix(c, "AKEY/") || !strings.HasSuffix(c, "/eu-west-1/kafka-cluster/aws4_request") ||
		fields["x-amz-security-token"] != "session" || fields["x-amz-signature"] == "" {
		t.Errorf("%v", fields)
	}

	const role = "arn:aws:iam::123456789012:role/reader"
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ASSUMED</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<SessionToken>%s</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`, r.FormValue("RoleArn"))
	}))
	defer sts.Close()
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false")
	t.Setenv("AWS_REGION", "eu-west-1")
	if said := first(t, &SASL{Mechanism: mskIAM, Role: role}, "broker:9098"); !strings.Contains(said, "ASSUMED/") || !strings.Contains(said, role) {
		t.Errorf("with a role: %s", said)
	}
}
