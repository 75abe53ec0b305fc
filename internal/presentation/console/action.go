package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/a-h/templ"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
)

// rightsEvery is the time between two reads of the user's rights. It is long, because the servers audit each one.
const rightsEvery = 10 * time.Minute

// action is a change. GET shows its confirmation, and POST performs it.
type action struct {
	// verb and resource are the right that it needs, such as "create" and "switchovers/approve".
	verb, resource string
	// prepare reads the object through v.Client, and changes nothing. It runs for both methods.
	prepare func(ctx context.Context, v *view) (*confirmation, error)
}

// confirmation is a page that never updates itself.
type confirmation struct {
	title, button string
	// body shows what will happen. It is inside the form, so it may have fields. It may be nil.
	body templ.Component
	// shown identifies what body shows, such as a plan's hash. The action is refused if it has changed since the user saw it.
	shown string
	// typed is a name that the user must type. It may be empty.
	typed string
	// reason asks for a reason, which do finds in v.Posted("reason").
	reason bool
	danger bool
	// command does the same on the command line.
	command string
	// back is the path of the object's page. next is where the user goes after success, if that is another path.
	back, next string
	// do makes the change. It is called at most once.
	do func() error
}

func (a action) ask(w http.ResponseWriter, v *view) {
	v.respond(w, func(v *view) (templ.Component, error) {
		c, err := a.open(v)
		if err != nil {
			return nil, err
		}
		return confirmationPage(v, c, nil), nil
	})
}

func (a action) open(v *view) (*confirmation, error) {
	if err := v.refusal(a, v.request.PathValue("name")); err != nil {
		return nil, err
	}
	// A closed tab must not interrupt a change. The client has its own time limit.
	return a.prepare(context.WithoutCancel(v.request.Context()), v)
}

func (a action) perform(w http.ResponseWriter, v *view) {
	c, err := a.open(v)
	if err != nil {
		v.fail(w, err)
		return
	}
	if err = c.check(v); err == nil {
		err = c.do()
	}
	switch {
	case err == nil && c.next != "":
		http.Redirect(w, v.request, v.Link(c.next), http.StatusSeeOther)
	case err == nil:
		http.Redirect(w, v.request, v.Link(c.back), http.StatusSeeOther)
	case errors.Is(err, client.ErrOutcomeUnknown), statusOf(err) >= http.StatusInternalServerError:
		http.Redirect(w, v.request, v.Link(c.back, "outcome", "unknown"), http.StatusSeeOther)
	default:
		v.status = statusOf(err)
		v.show(w, confirmationPage(v, c, err))
	}
}

// check compares the posted form with what the confirmation asks for.
func (c *confirmation) check(v *view) error {
	switch {
	case v.Posted("shown") != c.shown:
		return refuse(http.StatusConflict, v.T("The plan has changed since you saw it. Read it again below."))
	case strings.TrimSpace(v.Posted("typed")) != c.typed:
		return refuse(http.StatusUnprocessableEntity, v.T("Type %s to confirm", c.typed))
	case c.reason && strings.TrimSpace(v.Posted("reason")) == "":
		return refuse(http.StatusUnprocessableEntity, v.T("Give a reason."))
	}
	return nil
}

// refuse returns an error with an HTTP status.
func refuse(status int32, message string) error {
	err := &apierrors.StatusError{}
	err.ErrStatus.Code, err.ErrStatus.Message = status, message
	return err
}

// rights returns the user's rights, or nil if they are unknown.
func (v *view) rights() *client.Rights {
	_, r := v.console.source.use("rights", rightsEvery, v.deadline, polling(func(ctx context.Context, c *client.Client) (*client.Rights, error) {
		return c.Rights(ctx)
	}))
	rights, _ := r.value.(*client.Rights)
	return rights
}

// refusal says why an action can't work now. If the rights are unknown, it leaves the decision to the API.
func (v *view) refusal(a action, name string) error {
	switch rights := v.rights(); {
	case rights != nil && (!rights.Allow(a.verb, a.resource) || rights.Limited && v.foreign(a, name)):
		return refuse(http.StatusForbidden, v.T("%s is not allowed to do this.", rights.User))
	case v.contact.lost, v.contact.leaderless():
		_, word, _ := v.quorum()
		return refuse(http.StatusServiceUnavailable, word)
	}
	return nil
}

// refusalAt is refusal for the action at a path.
func (v *view) refusalAt(path string) error {
	_, pattern := v.console.mux.Handler(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}})
	a, ok := v.console.actions[pattern]
	if !ok {
		return refuse(http.StatusNotFound, v.T("This page does not exist"))
	}
	return v.refusal(a, nameIn(pattern, path))
}

// commandLine returns a command of pentad, quoted for a POSIX shell.
func commandLine(args ...string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.,/:="
	words := []string{"pentad"}
	for _, arg := range args {
		if arg == "" || strings.Trim(arg, safe) != "" {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}

// readOnly reports whether the rights allow none of the console's actions.
func (v *view) readOnly(rights *client.Rights) bool {
	for _, a := range v.console.actions {
		if rights.Allow(a.verb, a.resource) {
			return false
		}
	}
	return true
}
