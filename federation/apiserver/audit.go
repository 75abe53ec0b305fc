package apiserver

import (
	"io"
	"net/http"
	"net/url"
	"slices"

	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/audit/policy"
	auditlog "k8s.io/apiserver/plugin/pkg/audit/log"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/routes"
)

// auditBackend returns the backend and the rules of the audit log. The log contains changes with their bodies,
// reads without bodies, and nothing that tools request on their own. It leaves out the bodies of Applications: they are large, and a refused one
// may have the values of a Secret.
func auditBackend(out io.Writer) (audit.Backend, audit.PolicyRuleEvaluator) {
	rules := policy.NewPolicyRuleEvaluator(&auditinternal.Policy{
		OmitStages: []auditinternal.Stage{auditinternal.StageRequestReceived},
		Rules: []auditinternal.PolicyRule{
			{Level: auditinternal.LevelNone, NonResourceURLs: append(openPaths(), "/healthz/*", "/livez/*", "/readyz/*")},
			{
				Level: auditinternal.LevelNone,
				Resources: []auditinternal.GroupResources{
					{Group: "authentication.k8s.io"}, {Group: "authorization.k8s.io"},
				},
			},
			{
				Level:     auditinternal.LevelMetadata,
				Resources: []auditinternal.GroupResources{{Group: v1alpha1.GroupName, Resources: []string{"applications", "applications/status"}}},
			},
			{
				Level: auditinternal.LevelRequest,
				Verbs: []string{"create", "update", "patch", "delete", "deletecollection"},
			},
			{Level: auditinternal.LevelMetadata},
		},
	})
	return withoutPolls{auditlog.NewBackend(out, auditlog.FormatJson, auditv1.SchemeGroupVersion)}, rules
}

// withoutPolls leaves out successful heartbeats and reads of the pages that consoles poll, which would rotate the changes away. A rule can't do that,
// because rules apply before the result is known.
type withoutPolls struct{ audit.Backend }

// ProcessEvents implements audit.Sink.
func (b withoutPolls) ProcessEvents(events ...*auditinternal.Event) bool {
	return b.Backend.ProcessEvents(slices.DeleteFunc(slices.Clone(events), isPoll)...)
}

func isPoll(e *auditinternal.Event) bool {
	if e.ResponseStatus == nil || e.ResponseStatus.Code != http.StatusOK {
		return false
	}

	path := e.RequestURI // only a read may have a query and still be left out
	if uri, err := url.ParseRequestURI(path); err == nil && e.Verb == "get" {
		path = uri.Path
	}
	return routes.All().AuditFor(e.Verb, path) == routes.Failures
}
