package guard

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/internal/foundation/errorpage"
)

// serve answers a refused request in the form that its caller understands: a status of gRPC, a page for a browser, or JSON. foreign
// says that the guard stands before an unmodified program, whose callers may take 409 for one of the program's own answers.
func (r *Refusal) serve(w http.ResponseWriter, request *http.Request, foreign bool) {
	h := w.Header()
	code, body := r.HTTP(h)
	if foreign && r.Reason == NoPermit {
		code = http.StatusServiceUnavailable
	}

	kind := request.Header.Get("Content-Type")
	switch {
	case strings.HasPrefix(kind, "application/grpc"):
		r.grpcHeaders(h, kind)
		code, body = http.StatusOK, nil
	case !r.Reason.Final() && strings.Contains(request.Header.Get("Accept"), errorpage.BrowserAccepts):
		h.Set("Content-Type", errorpage.ContentType)
		body = []byte(errorpage.HTML)
	}

	// Closing a connection with unread data resets it, and a gateway might then miss the refusal that it should follow.
	if r.Reason == WrongCell && request.ContentLength > 0 && request.ContentLength <= maxHeldBody {
		_, _ = io.Copy(io.Discard, request.Body)
	}

	if body != nil {
		h.Set("Content-Length", strconv.Itoa(len(body))) // so that a flush completes the response
	}
	w.WriteHeader(code)
	_, _ = w.Write(body) // if the connection is gone, the error has no receiver
}

// grpcHeaders makes the response a refusal of gRPC that consists of headers only.
func (r *Refusal) grpcHeaders(h http.Header, contentType string) {
	st := r.GRPCStatus()
	h.Set("Content-Type", contentType)
	h.Set("Grpc-Status", strconv.Itoa(int(st.Code())))
	h.Set("Grpc-Message", url.PathEscape(st.Message()))

	if details, err := proto.Marshal(st.Proto()); err == nil {
		h.Set("Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
	}
}
