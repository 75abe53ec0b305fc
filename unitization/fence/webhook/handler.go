package webhook

import (
	"encoding/json"
	"errors"
	"net/http"

	"pentad.dev/pentad/unitization/fence"
)

// NewHandler serves a member: it turns requests into calls of the driver. Their context ends when the caller gives up.
// It serves every caller: on a network, use NewAuthenticatedHandler. The member may also be a Measurer.
func NewHandler(member fence.Driver) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			w.Header().Set("Allow", http.MethodPost)
			refuse(w, http.StatusMethodNotAllowed, errors.New("method: must be POST"))
			return
		}
		var asked request
		if err := decode(r.Body, &asked); err != nil {
			refuse(w, http.StatusBadRequest, err)
			return
		}
		action, request, err := asked.request()
		if err != nil {
			refuse(w, http.StatusBadRequest, err)
			return
		}

		state, err := fence.Call(r.Context(), member, action, request)
		body := answerOf(state)

		wantsMoves := action == fence.Status && r.Header.Get(measureHeader) == "1"
		if measurer, ok := member.(Measurer); ok && wantsMoves && err == nil {
			body.Moves, err = measure(r.Context(), measurer, request)
		}

		switch {
		case errors.Is(err, fence.ErrLowerToken):
			refuse(w, http.StatusConflict, err)
		case err != nil:
			refuse(w, http.StatusServiceUnavailable, err)
		default:
			write(w, http.StatusOK, body)
		}
	})
}

func refuse(w http.ResponseWriter, status int, err error) { write(w, status, problem{err.Error()}) }

func write(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // if the caller has gone, it repeats the call
}
