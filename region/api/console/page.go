package console

import (
	"bytes"
	"cmp"
	"context"
	"html/template"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/httpapi"
)

const (
	pageWait  = 8 * time.Second  // for the calls of a page; the script waits a little longer
	writeWait = 30 * time.Second // for the browser to take the answer
	maxForm   = 4 << 20          // a job file of 1 MiB, however it is escaped
)

type section struct{ Name, Path string }

// page says how to answer the requests that match a pattern.
type page struct {
	pattern  string // as for http.ServeMux
	section  string
	template string // a file that defines "main", and may define "buttons", which stand beside the title
	load     func(*visit) (view, error)
	wait     time.Duration // for load; 0: pageWait
}

// visit is a request of a known caller. Its form is parsed.
type visit struct {
	*http.Request
	ctx  context.Context // for calls to api
	api  grpc.ClientConnInterface
	who  *watershedv1.CallerResponse
	node Node
	*shared
}

// may reports whether the caller may use a method, given by its full name.
func (v *visit) may(method string) bool { return slices.Contains(v.who.GetMethods(), method) }

// view is what a page shows.
type view struct {
	Title  string
	Lead   string // a sentence under the title
	Data   any    // for the page's template
	Still  bool   // the script does not refresh it
	status int    // 0: 200
	csv    []byte // if set, the browser saves it, and stays on its page
	region string // whose rows csv has, if some are of a regional job
}

// screen is what a template gets.
type screen struct {
	view
	Section string
	visit   *visit // nil if the caller is not known
}

// Sections returns the navigation.
func (screen) Sections() []section { return sections }

// Who returns the caller, or nil.
func (s screen) Who() *watershedv1.CallerResponse {
	if s.visit == nil {
		return nil
	}
	return s.visit.who
}

// Node returns the node that serves the page. Only known callers are told.
func (s screen) Node() Node { return s.visit.node }

// HasCookie reports whether the caller has logged in, and so can log out.
func (s screen) HasCookie() bool {
	return s.Who().GetName() != "" && s.visit.Header.Get("Authorization") == "" && httpapi.Authorization(s.visit.Request) != nil
}

func (c console) serve(p page) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		wait := cmp.Or(p.wait, pageWait)
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(wait + writeWait)) // else the server's own holds
		v, end, err := c.begin(r, wait)
		defer end()
		var shown view
		if err == nil {
			err = parseForm(w, r, maxForm)
		}
		if err == nil {
			shown, err = p.load(v)
		}
		switch {
		case status.Code(err) == codes.Unauthenticated:
			http.Redirect(w, r, loginFor(r), http.StatusSeeOther)
		case err != nil:
			render(w, "problem.html", screen{problem(err, r), p.section, v})
		case shown.csv != nil:
			name := "result"
			if shown.region != "" {
				name += "-" + shown.region
				w.Header().Set("Watershed-Region", shown.region)
			}
			w.Header().Set("Content-Type", "text/csv; charset=utf-8")
			w.Header().Set("Content-Disposition", `attachment; filename="`+name+`.csv"`)
			w.Write(shown.csv)
		default:
			render(w, p.template, screen{shown, p.section, v})
		}
	}
}

// begin asks the API who has sent a request. The visit's calls end after wait, or with end, which is never nil.
func (c console) begin(r *http.Request, wait time.Duration) (_ *visit, end func(), _ error) {
	ctx, api, err := c.caller(r)
	if err != nil {
		return nil, func() {}, err
	}
	ctx, end = context.WithTimeout(ctx, wait)
	who, err := watershedv1.NewOverviewServiceClient(api).Caller(ctx, &watershedv1.CallerRequest{})
	if err != nil {
		return nil, end, err
	}
	return &visit{r, ctx, api, who, c.node, c.shared}, end, nil
}

func parseForm(w http.ResponseWriter, r *http.Request, most int64) error {
	r.Body = http.MaxBytesReader(w, r.Body, most)
	if err := r.ParseForm(); err != nil {
		return status.Errorf(codes.InvalidArgument, "The submitted form can't be read: %v. The size limit is %s.", err, size(most))
	}
	return nil
}

// problem describes an error of the API.
func problem(err error, r *http.Request) view {
	v := view{Title: "The node can't answer", Data: status.Convert(err).Message(), Still: r.Method != http.MethodGet}
	switch status.Code(err) {
	case codes.NotFound:
		v.Title, v.status = "Not found", http.StatusNotFound
	case codes.PermissionDenied:
		v.Title, v.status = "Permission denied", http.StatusForbidden
	case codes.InvalidArgument, codes.OutOfRange:
		v.Title, v.status = "The request is not valid", http.StatusBadRequest
	case codes.FailedPrecondition, codes.AlreadyExists, codes.Aborted:
		v.Title, v.status = "Not possible now", http.StatusConflict
	case codes.ResourceExhausted:
		v.Title, v.status = "The node is busy", http.StatusTooManyRequests
	default:
		v.status = http.StatusServiceUnavailable
	}
	return v
}

// templates holds each page's template together with the frame, by the name of its file.
var templates = sync.OnceValue(func() map[string]*template.Template {
	frame := template.Must(template.New("").Funcs(functions).ParseFS(files, "templates/frame.html", "templates/parts.html"))
	all := map[string]*template.Template{}
	entries, _ := files.ReadDir("templates")
	for _, e := range entries {
		all[e.Name()] = template.Must(template.Must(frame.Clone()).ParseFS(files, "templates/"+e.Name()))
	}
	return all
})

func render(w http.ResponseWriter, name string, s screen) {
	var html bytes.Buffer
	if err := templates()[name].ExecuteTemplate(&html, "frame", s); err != nil {
		http.Error(w, "the page can't be drawn: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(cmp.Or(s.status, http.StatusOK))
	w.Write(bytes.Map(visible, html.Bytes()))
}
