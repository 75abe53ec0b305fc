package apply

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/federation/application"
)

// problem is an error with its effect on an Outcome.
type problem struct {
	health  application.Health
	message string
}

func (p problem) Error() string { return p.message }

func waiting(format string, args ...any) error {
	return problem{application.Progressing, fmt.Sprintf(format, args...)}
}

func refused(format string, args ...any) error {
	return problem{application.Refused, fmt.Sprintf(format, args...)}
}

var (
	errNoKind   = refused("kind: the cluster doesn't serve this kind in this apiVersion; correct them, or install the CRD")
	errNoSecret = waiting("the Secret must exist; create it in this cluster")
)

// denial matches the API server's message for a request that RBAC doesn't allow.
var denial = regexp.MustCompile(`User "([^"]+)" cannot \w+ resource "[\w.-]+" in API group "[\w.-]*"(?: in the namespace "[\w-]+")?`)

// escalation matches its messages for a role or a binding that would grant more than the user has.
var escalation = regexp.MustCompile(`is attempting to grant RBAC permissions not currently held|must have cluster-admin privileges`)

// describe tells a refusal from an error that may pass, and adds the remedy where it is known.
func describe(err error) problem {
	var known problem
	if errors.As(err, &known) {
		return known
	}
	message := err.Error()
	switch denied := denial.FindStringSubmatch(message); {
	case denied != nil:
		message = denied[0] + "; " + grant(denied[1])
	case escalation.MatchString(message):
		message = "it would grant rights that " + join.Deployer + " doesn't have; " + grant(":"+join.Deployer)
	case apierrors.IsInvalid(err):
		if strings.Contains(message, "immutable") || strings.Contains(message, "updates to statefulset spec") {
			message += "; keep the old value, or give the object a new name"
		}
	case apierrors.IsForbidden(err), apierrors.IsBadRequest(err), apierrors.IsNotFound(err), apierrors.IsRequestEntityTooLargeError(err),
		apierrors.IsMethodNotSupported(err), apierrors.HasStatusCause(err, metav1.CauseTypeFieldManagerConflict):
	case strings.Contains(message, "typed patch object"), strings.Contains(message, "denied the request"): // these may have the status 500
	default:
		return problem{application.Progressing, short(message)}
	}
	return problem{application.Refused, short(message)}
}

func isRefusal(err error) bool { return err != nil && describe(err).health == application.Refused }

// grant says how to give a user the missing rights.
func grant(user string) string {
	if !strings.HasSuffix(user, ":"+join.Deployer) {
		return `apply the manifest that "pentad cluster upgrade --deploy" prints`
	}
	return "`pentad app rights APPLICATION` prints all rights that the release needs, for the cluster's administrator to apply"
}

// short cuts the middle out of a long message. The API server puts the field before a value, and the reason after it.
func short(message string) string {
	if len(message) <= application.MaxText {
		return message
	}
	const half = (application.MaxText - len(" ... ")) / 2
	return strings.ToValidUTF8(message[:half]+" ... "+message[len(message)-half:], "")
}

func addProblem(outcome *application.Outcome, id, message string) {
	if len(outcome.Problems) < application.MaxProblems {
		outcome.Problems = append(outcome.Problems, application.Problem{Object: id, Message: short(message)})
	}
}
