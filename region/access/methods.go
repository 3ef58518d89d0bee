package access

import "github.com/watershed-db/watershed/internal/secure"

// Row says who may call a method. Nodes of this region may call every method that has a row.
type Row struct {
	// Least is the lowest role of people and programs that may call it: Anybody, or secure.Node if none may.
	Least secure.Role
	// From lists the other regions whose nodes may call it, for themselves or for their callers.
	From Relation
}

// Anybody is the role of a caller who presents no credentials.
const Anybody secure.Role = "anybody"

// Relation is another region's relation to this one. As a set of bits it lists kinds of regions.
type Relation uint8

// A region that the configuration does not name is a Stranger.
const (
	Holder  Relation = 1 << iota // it holds data
	Witness                      // it votes, and gets no rows
	Removed                      // it calls Peer only to be told so
	Stranger

	members = Holder | Witness
)

const (
	state       = "/watershed.v1.StateService/"
	job         = "/watershed.v1.JobService/"
	pipe        = "/watershed.v1.PipeService/"
	lifecycle   = "/watershed.v1.LifecycleService/"
	audit       = "/watershed.v1.AuditService/"
	table       = "/watershed.v1.TableService/"
	cluster     = "/watershed.v1.ClusterService/"
	overview    = "/watershed.v1.OverviewService/"
	shard       = "/watershed.region.v1.ShardService/"
	checkpoint  = "/watershed.region.v1.CheckpointService/"
	coordinator = "/watershed.region.v1.CoordinatorService/"
	probe       = "/watershed.region.v1.ProbeService/"
	peer        = "/watershed.peer.v1.PeerService/"
	report      = "/watershed.report.v1.ReportService/"
	health      = "/grpc.health.v1.Health/"
)

// Methods has a row for each method, by its full name. It must not be modified.
var Methods = map[string]Row{
	health + "Check": {Least: Anybody},
	health + "List":  {Least: Anybody},
	health + "Watch": {Least: Anybody},

	"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo":      {Least: secure.Reader},
	"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": {Least: secure.Reader},

	state + "Get":       {Least: secure.Reader},
	state + "Scan":      {Least: secure.Reader},
	state + "Watch":     {Least: secure.Reader},
	state + "GetValue":  {Least: secure.Reader},
	state + "ScanTable": {Least: secure.Reader},

	state + "OpenSession": {Least: secure.Writer},
	state + "Write":       {Least: secure.Writer, From: Holder},

	job + "Validate": {Least: secure.Reader, From: members},
	job + "List":     {Least: secure.Reader, From: members},
	job + "Show":     {Least: secure.Reader, From: Holder},
	job + "Apply":    {Least: secure.Editor},
	job + "Delete":   {Least: secure.Editor},

	pipe + "Validate": {Least: secure.Reader, From: members},
	pipe + "List":     {Least: secure.Reader, From: members},
	pipe + "Show":     {Least: secure.Reader, From: Holder},
	pipe + "Apply":    {Least: secure.Editor},
	pipe + "Delete":   {Least: secure.Editor},

	lifecycle + "SetRate": {Least: secure.Editor},
	lifecycle + "Replay":  {Least: secure.Editor},
	lifecycle + "Repair":  {Least: secure.Editor},
	lifecycle + "Switch":  {Least: secure.Editor},

	lifecycle + "Defaults":    {Least: secure.Reader},
	lifecycle + "SetDefaults": {Least: secure.Editor},

	audit + "Compare": {Least: secure.Reader},
	audit + "Recount": {Least: secure.Editor, From: Holder},

	table + "Validate": {Least: secure.Reader},
	table + "List":     {Least: secure.Reader},
	table + "Show":     {Least: secure.Reader},
	table + "Apply":    {Least: secure.Editor},
	table + "Drop":     {Least: secure.Editor},

	overview + "Overview":  {Least: secure.Reader},
	overview + "Events":    {Least: secure.Reader},
	overview + "Figures":   {Least: secure.Reader},
	overview + "Caller":    {Least: secure.Reader},
	overview + "Readiness": {Least: secure.Reader},

	cluster + "Topology":    {Least: secure.Reader},
	cluster + "Checkpoints": {Least: secure.Reader},
	cluster + "CheckRegion": {Least: secure.Reader},
	cluster + "Ownership":   {Least: secure.Reader, From: members},
	cluster + "Sources":     {Least: secure.Reader, From: members},
	cluster + "Conflicts":   {Least: secure.Reader, From: members},

	cluster + "AddNode":         {Least: secure.Operator},
	cluster + "FoundRegion":     {Least: secure.Operator},
	cluster + "DrainNode":       {Least: secure.Operator},
	cluster + "RemoveNode":      {Least: secure.Operator},
	cluster + "Raise":           {Least: secure.Operator},
	cluster + "Checkpoint":      {Least: secure.Operator},
	cluster + "DeleteSavepoint": {Least: secure.Operator},
	cluster + "Rebuild":         {Least: secure.Operator},
	cluster + "AddRegion":       {Least: secure.Operator},
	cluster + "RegionAway":      {Least: secure.Operator},
	cluster + "SealSource":      {Least: secure.Operator},
	cluster + "Flip":            {Least: secure.Operator, From: members},
	cluster + "Force":           {Least: secure.Operator, From: members},
	cluster + "RemoveRegion":    {Least: secure.Operator, From: members},
	cluster + "ResyncRegion":    {Least: secure.Operator, From: Holder},
	cluster + "DiscardConflict": {Least: secure.Operator, From: members},
	cluster + "ReplayConflict":  {Least: secure.Operator, From: Holder | Removed},

	shard + "Points":      {Least: secure.Node},
	shard + "Advance":     {Least: secure.Node},
	shard + "Propose":     {Least: secure.Node},
	shard + "ProposeMany": {Least: secure.Node},
	shard + "Read":        {Least: secure.Node},
	shard + "Chain":       {Least: secure.Node},
	shard + "Stand":       {Least: secure.Node},
	shard + "Observe":     {Least: secure.Node},
	shard + "Alter":       {Least: secure.Node},
	shard + "Want":        {Least: secure.Node},
	shard + "Unflushed":   {Least: secure.Node},
	shard + "Placement":   {Least: secure.Node},
	shard + "ReadTable":   {Least: secure.Node, From: Holder},

	checkpoint + "Upload": {Least: secure.Node},
	checkpoint + "Vouch":  {Least: secure.Node},
	coordinator + "Work":  {Least: secure.Node},
	probe + "Key":         {Least: secure.Node},

	report + "Node":   {Least: secure.Node},
	report + "Region": {Least: secure.Node, From: members},

	peer + "Pull":     {Least: secure.Node, From: Holder | Removed},
	peer + "State":    {Least: secure.Node, From: Holder | Removed},
	peer + "Tables":   {Least: secure.Node, From: Holder | Removed},
	peer + "OwnState": {Least: secure.Node, From: Holder | Removed},
	peer + "Submit":   {Least: secure.Node, From: Holder | Removed},
	peer + "HoldLog":  {Least: secure.Node, From: Holder | Removed},
	peer + "Sink":     {Least: secure.Node, From: Holder},
	peer + "Repair":   {Least: secure.Node, From: Holder},
	peer + "Account":  {Least: secure.Node, From: Holder | Removed},
	peer + "Survey":   {Least: secure.Node, From: Holder},
	peer + "Digest":   {Least: secure.Node, From: Holder | Removed},
	peer + "Logs":     {Least: secure.Node, From: Holder},
	peer + "Summary":  {Least: secure.Node, From: members | Removed},
	peer + "Nodes":    {Least: secure.Node, From: members | Removed},
	peer + "Own":      {Least: secure.Node, From: members | Removed},
	peer + "Join":     {Least: secure.Node, From: members | Removed},
}

// audited reports whether calls of the method get a line in the log.
func (r Row) audited() bool { return r.Least == secure.Editor || r.Least == secure.Operator }
