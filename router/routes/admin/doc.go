// Package admin has the routes by which operators see and change the cluster: its status, groups and
// their replicas, recovery, tasks, policies, nodes, join tokens, callers, roles, the audit log and backups.
//
// Each file declares the interface that it needs from the node, its routes, and their handlers. The
// router has checked the caller, the parameters and the size of the body before a handler runs. A handler
// decodes the body, calls one of the [Services], and answers with a document of package api.
//
// The package has no state, and never changes the catalog or a replica itself.
package admin
