package dialect_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// Each of its secrets has 7xq.
const withSecrets = `SET 's3.secret-key' = '7xq'; SET s3.access-key = a/b+c7xq;
CREATE CATALOG c WITH ('type' = 'jdbc', 'password' = 'it''s 7xq');
CREATE SECRET s WITH (backend = 'meta') AS '7xq';
CREATE TABLE logins (password STRING, token STRING) WITH (
  'connector' = 'kafka', 'topic' = 'secrets', 'format' = 'avro-confluent',
  -- 'properties.ssl.key.password' = 'old 7xq',
  'avro-confluent.url' = 'https://ann:p@7xq@registry.example',
  'avro-confluent.basic-auth.user-info' = 'ann:7xq',
  'properties.sasl.jaas.config' = 'PlainLoginModule required
     username="ann" password="7xq";'
);
CREATE TABLE counts (n BIGINT) WITH ('connector' = 'blackhole', 'url' = 'jdbc:postgresql://db.example/shop?password=7xq&ssl=true',
  'PASSWORD' /* größe */ =
    '7xq');
INSERT INTO counts SELECT COUNT(*) FROM logins /*+ OPTIONS('properties.sasl.password' = '7xq') */
WHERE password = 'empty' OR token LIKE 'token=%' OR token = 'http://a:b@c';`

func TestNoPasswordIsKeptOrPrinted(t *testing.T) {
	files, _, err := open(withSecrets)
	if err != nil {
		t.Fatal(err)
	}
	kept := sourcemap.Of(files[0].Text).Text()
	printed, report, _ := sqljob.Import("x.sql", []byte(withSecrets))
	if all := fmt.Sprint(kept, string(files[0].Translation()), printed, report); strings.Contains(all, "7xq") {
		t.Errorf("a secret is in\n%s", all)
	}
	if strings.Count(kept, "\n") != strings.Count(withSecrets, "\n") {
		t.Errorf("lines have moved:\n%s", kept)
	}
	checkTwins(t, withSecrets, files)
}

func TestACommentAboveAnOptionChangesNothingInWhatIsHidden(t *testing.T) {
	for _, comment := range []string{"Credentials:", "the password:", "the password", "password ="} {
		for _, options := range []string{"'connector' = 'jdbc', -- %s\n 'password' = '7xq'", "connector = 'jdbc', -- %s\n password = '7xq'"} {
			text := "CREATE TABLE t (n INT) WITH (" + fmt.Sprintf(options, comment) + ");"
			if kept := dialect.Redact(text); kept != strings.ReplaceAll(text, "7xq", "REDACTED") {
				t.Errorf("%s\nis kept as\n%s", text, kept)
			}
		}
	}
}

func TestOwnSQLLosesOnlyThePasswordsInItsComments(t *testing.T) {
	const text = `CREATE SOURCE s (token TEXT) WITH (topic = 's'
  -- , 'properties.sasl.password' = '7xq'
); /* url = 'jdbc:postgresql://me:7xq@db/shop' */
CREATE MATERIALIZED VIEW v AS SELECT count(*) AS n FROM s WHERE token = 'kept';`
	if kept := dialect.Redact(text); kept != strings.ReplaceAll(text, "7xq", "REDACTED") {
		t.Errorf("it is kept as\n%s", kept)
	}
}

func TestNoTypoBringsAPasswordIntoAMessage(t *testing.T) {
	for i, sign := range withSecrets {
		if !strings.ContainsRune("'=,;()", sign) {
			continue
		}
		text := withSecrets[:i] + " " + withSecrets[i+1:]
		_, report, err := sqljob.Import("x.sql", []byte(text))
		if said := fmt.Sprint(err, report); strings.Contains(said, "7xq") {
			t.Errorf("without the %c before %.20q: %s", sign, text[i:], said)
		}
		if err != nil && strings.Contains(dialect.Quotable(text), "7xq") {
			t.Errorf("without the %c before %.20q, an excerpt has a secret", sign, text[i:])
		}
	}
}
