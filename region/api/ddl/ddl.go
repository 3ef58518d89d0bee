// Package ddl runs the statements by which a client of the SQL port creates, drops and inspects sources, views and sinks.
//
// It is a client of the public API, with the credentials of that client, and takes the steps of `watershed job apply`. So grants, checks
// and audit lines are implemented once. DESIGN.md has the reasons.
package ddl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	"github.com/watershed-db/watershed/proto/client"
)

// The SQLSTATEs that only these statements have.
const (
	hasDependents     sql.Code = "2BP01"
	duplicateObject   sql.Code = "42710"
	duplicateFunction sql.Code = "42723"
	duplicateRelation sql.Code = "42P07"
	ambiguousName     sql.Code = "42P09"
	wrongDefinition   sql.Code = "42P17"
	wrongState        sql.Code = "55000"
)

// UnknownOutcome is the SQLSTATE of a statement that may or may not take effect.
const UnknownOutcome sql.Code = "40003"

// maxTries bounds how often a statement begins again because another client was faster. Each time some statement has succeeded.
const maxTries = 20

// API is a node's public API, as one client of its SQL port may call it.
type API struct {
	Client *client.Client
	Conn   grpc.ClientConnInterface
}

// Session is what a statement knows of its client.
type Session struct {
	API
	// AcceptsMissingHistory, KeepsState and ForcesSwitch are the flags of `watershed job apply`.
	AcceptsMissingHistory, KeepsState, ForcesSwitch bool
	// Zone is the name of its time zone, or "" for UTC. A materialized view or a pipe that it creates keeps that.
	Zone string
	// Notice and Warn take what the client should show at once.
	Notice, Warn func(text string)
}

// Tag returns the command tag of a *sql.Define or a *sql.DropObjects.
func Tag(s sql.Statement) string {
	if d, ok := s.(*sql.Define); ok {
		kind, _ := sql.Created(d.What)
		return "CREATE " + kind.Keyword()
	}
	return "DROP " + s.(*sql.DropObjects).Kind.Keyword()
}

// Run runs such a statement. When it returns nil, the change is durable, and in effect in every region that responds.
func (s Session) Run(ctx context.Context, statement sql.Statement) (err error) {
	warned, warn := map[string]bool{}, s.Warn
	s.Warn = func(text string) { // each step of a change may have the same ones
		if !warned[text] {
			warned[text] = true
			warn(text)
		}
	}
	if d, ok := statement.(*sql.Define); ok {
		err = s.define(ctx, d)
	} else {
		err = s.drop(ctx, statement.(*sql.DropObjects))
	}
	if errors.Is(err, client.ErrOutcomeUnknown) {
		return &sql.Error{Code: UnknownOutcome, What: err.Error(), Cause: err}
	}
	return err
}

// change calls try with the latest catalog. If that fails, and the objects of some names have changed meanwhile, it begins again.
func (s Session) change(ctx context.Context, names []string, try func(*project.Catalog) error) error {
	catalog, err := replays.Catalog(ctx, s.Client, true)
	for tries := 1; err == nil; tries++ {
		err = try(catalog)
		if err == nil || tries == maxTries || ctx.Err() != nil || errors.Is(err, client.ErrOutcomeUnknown) {
			break
		}
		now, failed := replays.Catalog(ctx, s.Client, true)
		if failed == nil && !slices.Equal(versions(catalog, names), versions(now, names)) {
			catalog, err = now, nil
		}
	}
	return err
}

// versions identifies the state of the objects of some names.
func versions(c *project.Catalog, names []string) (all []string) {
	for _, name := range names {
		all = append(all, lists.Map(c.Named(name), func(o *project.Object) string { return o.Name + "\x00" + string(o.Digest) })...)
	}
	return all
}

// isA reports whether an object is of a kind. A source and a table are one kind.
func isA(o *project.Object, k sql.Kind) bool {
	isSource := func(k sql.Kind) bool { return k == sql.KindSource || k == sql.KindTable }
	return o.Kind == k || (isSource(o.Kind) && isSource(k))
}

// find returns the object of a kind and a name. If there is none, it returns the error for that, which is sql.WrongObject if another has the name.
func find(c *project.Catalog, k sql.Kind, name sql.Name) (*project.Object, *sql.Error) {
	named := c.Named(name.Text)
	if o, ok := lists.Find(named, func(o *project.Object) bool { return isA(o, k) }); ok {
		return o, nil
	}
	if named != nil {
		return nil, sql.Errorf(name, sql.WrongObject, "", "%q is a %s, not a %s", name.Text, named[0].Kind, k)
	}
	code := sql.UnknownTable
	switch k {
	case sql.KindSink:
		code = sql.UnknownObject
	case sql.KindFunction:
		code = sql.UnknownFunction
	}
	known := lists.Map(c.Objects(k), func(o *project.Object) string { return o.Name })
	return nil, sql.Errorf(name, code, "", "%s %q does not exist%s", k, strict.Shorten(name.Text), strict.DidYouMean(name.Text, known))
}

// checkUnique fails for a declaration that jobs have in several versions.
func checkUnique(o *project.Object, at sql.Node) error {
	if o.Differs == nil {
		return nil
	}
	return sql.Errorf(at, ambiguousName, "CREATE OR REPLACE "+o.Kind.Keyword()+" with the one that is meant",
		"%s %q is declared differently by the jobs %s", o.Kind, o.Name, strings.Join(o.Differs, ", "))
}

// describe names objects in a message.
func describe(objects ...*project.Object) string {
	return strings.Join(lists.Map(objects, func(o *project.Object) string { return fmt.Sprintf("%s %s", o.Kind, o.Name) }), ", ")
}

// report passes on the warnings of a change, and names the regions that lack it.
func (s Session) report(warnings, missing []string) {
	for _, w := range warnings {
		s.Warn(w)
	}
	if len(missing) > 0 {
		s.Warn("the change is not yet replicated to " + strings.Join(missing, ", ") + ", and takes effect there once the regions are connected")
	}
}
