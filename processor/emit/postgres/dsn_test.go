package postgres

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// Nodes share one connection to the server, and get it anew for each transaction.
func TestRowsAreWrittenThroughPgBouncerInTransactionMode(t *testing.T) {
	d := empty(t, server.Serve(t))
	d.connectAs(d.server.Bouncer(t) + "?keepalives=1&tcp_user_timeout=9000")
	spec := emittest.Spec(t, counts, out)
	for node := range 3 {
		o, err := d.opener().Open(t.Context(), spec)
		d.must(err)
		defer o.Close()
		rows := []rows.Row{count(fmt.Sprint(`NULL {"a\,`, node), 1), count("NULL", 1), keyed(crdt.Int(int64(node)), 1), count("\x00", 1)}
		d.must(errors.Join(o.Write(t.Context(), rows), o.Commit(t.Context(), "1")))
	}
	d.want(`SELECT string_agg(k, '|' ORDER BY k), (SELECT count(*) FROM watershed_rejected) FROM out`, `0|1|2|NULL|NULL {"a\,0|NULL {"a\,1|NULL {"a\,2|3`)
}

// revoked gives the server a certificate for localhost. It returns the file of the certificate, and that of a list that revokes it.
func (d *database) revoked() (certificate, list string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	d.must(err)
	own := &x509.Certificate{SerialNumber: big.NewInt(5), DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour), SubjectKeyId: []byte{1},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCRLSign | x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature}
	own.Subject.CommonName = "localhost"
	der, err := x509.CreateCertificate(rand.Reader, own, own, private.Public(), private)
	d.must(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	d.must(err)
	crl, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: own.NotAfter,
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: own.SerialNumber, RevocationTime: time.Now()}}}, own, private)
	d.must(err)
	certificate, err = d.server.Put("own.pem", slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	d.must(err)
	list, err = d.server.Put("0a1b2c3d.r0", pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: crl}))
	d.must(err)
	d.set("ssl_cert_file", certificate)
	d.set("ssl_key_file", certificate)
	d.set("ssl", "on")
	return certificate, list
}

func TestLibpqParametersAreHonouredOrRefusedByName(t *testing.T) {
	d := empty(t, server.Serve(t))
	spec, url := emittest.Spec(t, counts, out), d.server.DSN()+"?"
	d.connectAs(url + "requiressl=1")
	d.refused(d.send(spec), "refused TLS")
	certificate, list := d.revoked()
	_, port, _ := strings.Cut(d.server.Addr(), ":")
	words := "user=postgres password=" + server.Password + " dbname=postgres port=" + port
	verified := words + " host=localhost hostaddr=127.0.0.1 sslmode=verify-full sslrootcert=" + certificate
	for _, c := range [][2]string{
		{url + "keepalives=1&keepalives_idle=30&keepalives_interval=5&keepalives_count=3&tcp_user_timeout=9000"},
		{url + "keepalives=0&gssencmode=disable&gsslib=gssapi&gssdelegation=0&sslcompression=0&replication=false&client_encoding=auto"},
		{url + "gssencmode=prefer&requirepeer=postgres&load_balance_hosts=random&fallback_application_name=other&sslcrl=&oauth_scope="},
		{url + "sslmode=require&ssl_min_protocol_version=TLSv1.3&ssl_max_protocol_version=TLSv1.3&sslcrl=" + list + ".missing"},
		{verified},
		{verified + " host=127.0.0.1", "certificate"},
		{verified + " sslcrl=" + list, "revoked"},
		{verified + " sslcrldir=" + filepath.Dir(list), "revoked"},
		{verified + " ssl_max_protocol_version=TLSv1.1", "tls"},
		{url + "gssencmode=require", "gssencmode"},
		{url + "keepalives_idle=secret-1", "keepalives_idle"},
		{url + "oauth_client_secret=secret-1", "oauth_client_secret"},
	} {
		d.connectAs(c[0])
		if err := d.send(spec, count("x", 1)); c[1] != "" {
			d.refused(err, c[1])
		} else if err != nil {
			t.Errorf("%s: %v", c[0], err)
		}
	}
}

func TestHostaddrSaysWhereToConnectAndHostWhomToExpect(t *testing.T) {
	for dsn, want := range map[string]string{
		"hostaddr=127.0.0.1 sslmode=disable":                           "127.0.0.1:5432",
		"postgres:///d?hostaddr=127.0.0.1,::1&sslmode=disable":         "127.0.0.1:5432 ::1:5432",
		"host=a,b,c port=1,2,3 hostaddr=127.0.0.1,,::1 sslmode=prefer": "127.0.0.1:1=a 127.0.0.1:1 b:2=b b:2 ::1:3=c ::1:3",
		"host=a,a hostaddr=127.0.0.1,::1 sslmode=verify-full":          "127.0.0.1:5432=a ::1:5432=a",
		"host=a,b hostaddr=127.0.0.1":                                  "has an invalid PostgreSQL hostaddr parameter: want one IP address for each host",
		"host=a hostaddr=b":                                            "has an invalid PostgreSQL hostaddr parameter: want one IP address for each host",
	} {
		c, err := parseDSN(dsn)
		got := fmt.Sprint(err)
		if err == nil {
			var places []string
			for _, at := range slices.Concat(hostsOf(&c.ConnConfig.Config)...) {
				if places = append(places, fmt.Sprintf("%s:%d", at.Host, at.Port)); at.TLSConfig != nil {
					places[len(places)-1] += "=" + at.TLSConfig.ServerName
				}
			}
			got = strings.Join(places, " ")
		}
		if got != want {
			t.Errorf("%s: %s, want %s", dsn, got, want)
		}
	}
}
