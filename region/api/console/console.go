// Package console serves a node's pages for people. It is a client of the public API, and calls it with the credentials of each
// request, so it shows and does nothing that its visitor could not ask for directly.
//
// A page is a Go file that loads its data, a template, and a row in pages. An action is a function that proposes it, and a row in
// actions. Both work without the script, which adds refreshing and dialogs. DESIGN.md gives the reasons.
package console

import (
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/api/httpapi"
	"github.com/watershed-db/watershed/region/base/activity"
)

// Prefix begins the path of everything but the first page, which is at /.
const Prefix = "/console/"

// policy lets a page load only what the node serves, and lets no other page frame it.
const policy = "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

//go:embed assets templates
var files embed.FS

// sections is the navigation, in its order.
var sections = []section{
	{"Overview", "/"},
	{"Jobs", jobsPath},
	{"SQL", sqlPath},
	{"Queries", queriesPath},
	{"Shards", shardsPath},
	{"Nodes", nodesPath},
	{"Checkpoints", checkpointsPath},
	{"Decisions", decisionsPath},
	{"Events", eventsPath},
}

// pages lists every page.
var pages = []page{
	{pattern: "GET /{$}", section: "Overview", template: "overview.html", load: loadOverview},
	{pattern: "GET " + shardsPath, section: "Shards", template: "shards.html", load: loadShards},
	{pattern: "GET " + shardsPath + "/{shard}", section: "Shards", template: "shard.html", load: loadShard},
	{pattern: "GET " + Prefix + "shard", section: "Shards", template: "shard.html", load: loadShard},
	{pattern: "GET " + nodesPath, section: "Nodes", template: "nodes.html", load: loadNodes},
	{pattern: "GET " + checkpointsPath, section: "Checkpoints", template: "checkpoints.html", load: loadCheckpoints},
	{pattern: "GET " + queriesPath, section: "Queries", template: "queries.html", load: loadQueries},
	{pattern: "GET " + decisionsPath, section: "Decisions", template: "decisions.html", load: loadDecisions},
	{pattern: "GET " + eventsPath, section: "Events", template: "events.html", load: loadEvents},
	{pattern: "GET " + jobsPath, section: "Jobs", template: "jobs.html", load: loadJobs},
	{pattern: "GET " + jobsPath + "/{name}", section: "Jobs", template: "job.html", load: loadJob},
	{pattern: "GET " + sqlPath, section: "SQL", template: "sql.html", load: loadSQL, wait: sqlWait},
	{pattern: "POST " + sqlPath, section: "SQL", template: "sql.html", load: runSQL, wait: sqlWait},
}

// actions lists everything that a button can do, by its name in paths.
var actions = map[string]action{
	"flip":          flip,
	"checkpoint":    checkpoint,
	"drain":         drainNode,
	"readmit":       readmitNode,
	"rebuild":       rebuildNode,
	"replay-write":  replayWrite,
	"discard-write": discardWrite,
	"seal":          sealSource,
	"resync":        resyncRegion,
	"away":          declareAway,
	"pause":         pauseJob,
	"resume":        resumeJob,
	"switch":        switchJob,
}

// Node names the node that serves the console.
type Node struct {
	Deployment, Region, ID string
	GRPC                   string          // its address, for the commands that pages show
	Provider               Provider        // at which people sign in; nil without one
	Running                *activity.Board // lists the queries of the SQL page; may be nil
}

type console struct {
	node   Node
	caller httpapi.Caller
	*shared
}

// shared is what all visits of a node have in common.
type shared struct {
	remembered jobMemory
	texts      chan struct{} // has an item for each text of the SQL page that runs
}

// New returns the handler of / and of all paths below Prefix. Whoever mounts it keeps other origins from posting to it.
func New(node Node, caller httpapi.Caller) http.Handler {
	c, mux := console{node, caller, &shared{texts: make(chan struct{}, textsAtOnce)}}, http.NewServeMux()
	for _, p := range pages {
		mux.Handle(p.pattern, c.serve(p))
	}
	for name, a := range actions {
		mux.Handle("GET "+actionPath(name), c.serve(page{template: "action.html", load: a.confirm}))
		mux.Handle("POST "+actionPath(name), c.serve(page{template: "action.html", load: a.perform, wait: actionWait}))
	}
	mux.HandleFunc("GET "+loginPath, c.showLogin)
	if node.Provider != nil {
		mux.HandleFunc("GET "+signInPath, c.signIn)
		mux.HandleFunc("GET "+signedInPath, c.signedIn)
	}
	mux.HandleFunc("POST "+loginPath, c.logIn)
	mux.HandleFunc("POST "+Prefix+"logout", logOut)
	mux.HandleFunc("GET "+Prefix+"assets/{name}", serveAsset)
	mux.Handle("GET "+Prefix+"{$}", http.RedirectHandler("/", http.StatusSeeOther))
	mux.Handle("GET /", c.serve(page{load: func(*visit) (view, error) { return view{}, errNoPage }}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "same-origin")
		w.Header().Set("Cache-Control", "no-store")
		mux.ServeHTTP(w, r)
	})
}

var errNoPage = status.Error(codes.NotFound, "The console has no page at this address.")

func serveAsset(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("v") == assetsVersion() {
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	http.ServeFileFS(w, r, files, "assets/"+r.PathValue("name"))
}

// assetsVersion changes with any asset, so that browsers can keep them for ever.
var assetsVersion = sync.OnceValue(func() string {
	sum := sha256.New()
	names, _ := fs.Glob(files, "assets/*")
	for _, name := range names {
		content, _ := files.ReadFile(name)
		sum.Write(content)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:6])
})

func assetPath(name string) string { return Prefix + "assets/" + name + "?v=" + assetsVersion() }
