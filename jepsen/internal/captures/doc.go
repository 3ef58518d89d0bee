// Package captures tests views over a real PostgreSQL's tables, on live nodes. It has only tests.
package captures
