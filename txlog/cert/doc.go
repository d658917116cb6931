// Package cert creates, reads and watches the certificates of a cluster's nodes and clients.
//
// # The idea
//
// A cluster has its own certificate authority. Whoever shows a certificate signed by it is who the
// certificate names: an Identity, which is a name and whether it belongs to a node. A node's
// certificate has OU=lockstep-node in its subject and is valid for servers and clients. All others
// are valid for clients only, so a client can't pretend to be a node. Clients check a server's
// address. Nodes identify each other by name and may change their addresses.
//
// # How it works
//
//   - make.go creates authorities and certificates. Keys are ECDSA P-256.
//   - identity.go returns who a certificate names.
//   - files.go reads and writes pairs of certificate and key. Only the owner can read a key, and
//     files are only overwritten on request.
//   - source.go follows a server's files, so that certificates can be replaced without a
//     restart. If changed files don't fit together, the old certificates stay in use. Existing
//     connections continue with theirs.
//   - revoke.go handles lists of revoked certificates. They are checked for every new
//     connection, and with Check for existing ones.
//   - kept.go has the lists that a node has seen or was sent, so that it forgets no revocation.
//   - config.go has the TLS settings for each kind of connection.
//
// # What it never does
//
// It reads no clock when it signs, but uses the time it is given. It keeps no authority's key on a
// node, and asks nobody over the network whether a certificate is still valid.
package cert
