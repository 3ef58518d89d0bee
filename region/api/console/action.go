package console

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
)

// actionWait is as long as the slowest commands wait.
const actionWait = 10 * time.Minute

// action is something that a button does. A GET shows its proposal, and a POST with the same parameters carries it out.
type action struct {
	method  string // the full name of the method that it calls: only callers who may use that see its buttons
	propose func(*visit) (proposal, error)
}

// proposal says what an action will do with the parameters in a visit's form.
type proposal struct {
	Title   string   // such as "Drain node n1"
	Effect  []string // paragraphs
	Fields  []field
	Command []string // the words after "watershed" of the command that does the same, without --endpoint
	Button  string
	Danger  bool // it can't be undone
	// run carries it out, and returns a sentence that says what has happened.
	run func() (string, error)
}

// field is a parameter that the visitor types, or chooses from Options.
type field struct {
	Name, Label, Value string
	Options            []string
	Required           bool
}

// confirmation is the data of action.html.
type confirmation struct {
	proposal
	Path    string
	Hidden  url.Values // the parameters that have no field
	Line    string     // the command, for a shell
	Problem string     // why it has failed
	Outcome string     // what it has done
}

// button leads to an action's confirmation.
type button struct{ Label, Path string }

func actionPath(name string) string { return Prefix + "do/" + name }

// Action returns a button for the template "button", or nil if the caller may not use it. The parameters are pairs of name and value.
func (s screen) Action(name, label string, parameters ...any) *button {
	if !s.visit.may(actions[name].method) {
		return nil
	}
	return &button{label, link(actionPath(name), parameters...)}
}

func (a action) confirmation(v *visit) (*confirmation, error) {
	if !v.may(a.method) {
		return nil, status.Errorf(codes.PermissionDenied, "%s has the role %s, which may not call %s.", v.who.GetName(), v.who.GetRole(), a.method)
	}
	p, err := a.propose(v)
	if err != nil {
		return nil, err
	}
	c := &confirmation{proposal: p, Path: v.URL.Path, Hidden: url.Values{}, Line: v.command(p.Command...)}
	for name := range v.Form {
		if !slices.ContainsFunc(p.Fields, func(f field) bool { return f.Name == name }) {
			c.Hidden.Set(name, v.Form.Get(name))
		}
	}
	return c, nil
}

func (a action) confirm(v *visit) (view, error) {
	c, err := a.confirmation(v)
	if err != nil {
		return view{}, err
	}
	return view{Title: c.Title, Data: c, Still: true}, nil
}

func (a action) perform(v *visit) (view, error) {
	c, err := a.confirmation(v)
	if err != nil {
		return view{}, err
	}
	shown := view{Title: c.Title, Data: c, Still: true}
	if f, ok := lists.Find(c.Fields, func(f field) bool { return f.Required && strings.TrimSpace(v.FormValue(f.Name)) == "" }); ok {
		err = status.Errorf(codes.InvalidArgument, "The field %q is required.", f.Label)
	} else {
		c.Outcome, err = c.run()
	}
	if status.Code(err) == codes.Unauthenticated {
		return view{}, err
	}
	if err != nil {
		c.Outcome, c.Problem, shown.status = "", status.Convert(err).Message(), problem(err, v.Request).status
	}
	return shown, nil
}
