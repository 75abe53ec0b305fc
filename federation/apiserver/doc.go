// Package apiserver serves the intent as a Kubernetes-style API, so that kubectl, client-go and GitOps tools can use
// any of the federation's servers. It consists of k8s.io/apiserver's generic server without etcd. Package storage
// replaces etcd by the replicated state machine, and package registry describes the kinds. This package adds TLS, the
// rights of client certificates, and the audit log. It uses the intent only through Backend, and doesn't know how it is
// replicated.
//
// A request passes through these steps:
//
//   - TLS
//   - authentication, by the CN and O of the client certificate, or without one by an OIDC token (bearer.go)
//   - the audit log
//   - authorization of the verb (authorize.go), and for a write of the stored and the new object (authorizewrite.go)
//   - the check of fields that only Pentad sets (owned.go, registry)
//   - the generic registry, which decodes, sets defaults, validates and manages fields
//   - storage, which repeats the checks of the objects if another write came first
//
// A decision on a switchover (approve, abort) is posted to a subresource and becomes a typed command. The approver is
// the user who sent the request. Only the state machine decides whether the command is legal.
//
// Events aren't part of the intent. events.go serves the events in this server's memory as core/v1 Events, read-only.
//
// Rejected alternatives: Kubernetes' RBAC, because ownership depends on the spec, which it doesn't see; lists that are filtered by
// tenant, because they break watches; the library's own options, because they include etcd and delegated authentication; a watch
// cache, because every server has the whole state in memory; priority and fairness, because it needs an API of its own,
// and plain limits are enough.
package apiserver
