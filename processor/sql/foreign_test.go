package sql

import (
	"fmt"
	"strings"
	"testing"
)

// parseEverywhere returns the errors of a FROM in a query, in a job and in a script.
func parseEverywhere(from string) []error {
	query := "SELECT x FROM " + from
	_, ofQuery := Parse(query)
	_, ofJob := Parse("CREATE MATERIALIZED VIEW v AS " + query)
	_, ofScript := ParseScript("INSERT INTO t " + query)
	return []error{ofQuery, ofJob, ofScript}
}

func TestNoJoinOfAnotherDialectBecomesAnAlias(t *testing.T) {
	lefts := []string{"a", "a x", "a AS x", "(SELECT 1)", "TUMBLE(a, ts, INTERVAL '1' HOUR)", "a JOIN c ON p = q", "a CROSS JOIN c", "(a JOIN c USING (k))"}
	for word := range foreignJoins {
		for _, left := range lefts {
			for _, join := range []string{"%s JOIN", "%s INNER JOIN", "%s LEFT OUTER JOIN", "%s RIGHT JOIN", "LEFT %s JOIN", "LEFT OUTER %s JOIN"} {
				from := fmt.Sprintf("%s "+join+" b ON k = l", left, word)
				if word == "outer" && strings.HasPrefix(join, "LEFT") {
					continue
				}
				for _, err := range parseEverywhere(from) {
					if _, isOwn := asOfJoins[strings.ToLower(fmt.Sprintf(join, word))]; isOwn {
						if err != nil {
							t.Errorf("%s: %v", from, err)
						}
					} else if !strings.Contains(fmt.Sprint(err), strings.ToUpper(word)+" JOIN is not supported") {
						t.Errorf("%s: %v", from, err)
					}
				}
			}
		}
	}
}

// These are the other words of Flink's and RisingWave's grammars that can follow a relation.
func TestNoTableExpressionOfAnotherDialectIsAccepted(t *testing.T) {
	for from, want := range map[string]string{
		"a CROSS APPLY f(x)":                                "CROSS APPLY is not",
		"a OUTER APPLY (SELECT 1)":                          "OUTER APPLY is not",
		"a t OUTER APPLY f(x)":                              "OUTER APPLY is not",
		"a LATERAL VIEW explode(x) e":                       "LATERAL VIEW is not",
		"a TABLESAMPLE SYSTEM (10)":                         "TABLESAMPLE is not",
		"a AS t TABLESAMPLE BERNOULLI (10)":                 "TABLESAMPLE is not",
		"a MINUS SELECT 1":                                  "MINUS is not",
		"(a JOIN b ON c) MATCH_RECOGNIZE (PATTERN (x))":     "MATCH_RECOGNIZE here is not",
		"a MINUS (SELECT y FROM b)":                         "syntax error",
		"a PIVOT (sum(x) FOR k IN (1))":                     "syntax error",
		"a UNPIVOT (x FOR k IN (y))":                        "syntax error",
		"a UNPIVOT INCLUDE NULLS (x FOR k IN (y))":          "syntax error",
		"a EXTEND (y INT)":                                  "syntax error",
		"a JOIN b MATCH_CONDITION (a.t >= b.t) ON k = l":    "syntax error",
		"a JOIN b MATCH_CONDITION a.t >= b.t ON k = l":      "syntax error",
		"a SORT BY x":                                       "syntax error",
		"a CLUSTER BY x":                                    "syntax error",
		"a DISTRIBUTE BY x":                                 "syntax error",
		"a PARTITION BY x":                                  "syntax error",
		"a FOR SYSTEM_VERSION AS OF 1":                      "FOR after",
		"a STRAIGHT_JOIN b ON k = l":                        "syntax error",
		"a SEMI JOIN b ON k = l; SELECT semi.x FROM a semi": "SEMI JOIN is not",
		"a SEMI JOIN b ON k = b.semi.x":                     "SEMI JOIN is not",
	} {
		for _, err := range parseEverywhere(from) {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: %v, want %s", from, err, want)
			}
		}
	}
}

func TestSuchAWordIsAnAliasWhereItCanBeNothingElse(t *testing.T) {
	for word := range foreignJoins {
		for _, form := range []string{"a W", "a W, b", "a W WHERE k = 1", "a W CROSS JOIN b", "a AS W JOIN b ON k = l", `a "W" JOIN b ON k = l`,
			"a W JOIN b ON W.k = l", "a W LEFT JOIN b USING (k) WHERE W.x > 0", "a JOIN b W ON k = l JOIN c USING (k)", "W JOIN b USING (k)",
			"a JOIN b ON k = W JOIN c USING (k)"} {
			from := strings.ReplaceAll(strings.ReplaceAll(form, "WHERE", "where"), "W", word)
			if (word == "array" || word == "any") && strings.Contains(form, "= W") {
				continue
			}
			for i, err := range parseEverywhere(from) {
				if quotes := strings.Contains(form, `"`); err != nil && !(quotes && i == 2) {
					t.Errorf("%s: %v", from, err)
				}
			}
		}
	}
}
