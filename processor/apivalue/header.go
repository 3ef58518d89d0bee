package apivalue

// StaleHeader is the gRPC response header in which a stale node warns that the values it returns are old.
const StaleHeader = "watershed-stale"
