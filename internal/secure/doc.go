// Package secure makes TLS connections, and says who is at their other end.
//
// Each certificate carries one Name, such as spiffe://example.org/watershed/prod/us-east/node/us-east-1: deployment, region
// and role of its holder. Certificates that another issuer names in its own way get theirs from a Rule. Names.Of reads
// both.
//
// A node or a mirror has an Identity, which listens and dials, and reloads its three files when they change. A client has a
// Folder. An Authority makes the files of both.
//
// A server calls PeerOf(ctx) in a gRPC handler or interceptor, in the tap handle, and in the handler of a page. There are
// four kinds of Peer:
//
//   - Plain: nothing is encrypted, and nothing is known. Mode says what such a connection may do.
//   - encrypted, without a certificate: Name is zero. People who have a token come so.
//   - with a certificate that does not count: Name is zero, and Refused says why, so that the server can tell the caller.
//   - with a certificate that an authority of this node has signed: Name says whose it is.
//
// A connection that a Listener has accepted is a Conn: it knows its Peer before the first byte of the protocol is read, so one
// port can feed two servers. Such a server has ServerCredentials. What a Peer may do is decided in region/api/access.
package secure
