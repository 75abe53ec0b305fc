package login

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/process"
)

// signInPatience is how long a user has to sign in.
const signInPatience = 10 * time.Minute

// signIn gets new tokens. It tells the user what to do on out.
func (a *account) signIn(ctx context.Context, device bool, out io.Writer) (tokens signon.Tokens, _ error) {
	c, err := a.client()
	if err != nil {
		return tokens, err
	}
	ctx, cancel := context.WithTimeout(ctx, signInPatience)
	defer cancel()
	plain.Line(out, "Signing in at %s.", a.issuer)
	if device {
		tokens, err = c.Device(ctx, func(link, code string) {
			plain.Line(out, "Waiting until you open %s and enter the code %s", link, code)
		})
	} else {
		tokens, err = withBrowser(ctx, c, a.listen, out)
	}
	if _, usage := errors.AsType[*process.UsageError](err); err != nil && !usage {
		err = fmt.Errorf("sign in: %w; %s", err, signon.WayIn)
	}
	return tokens, err
}

// withBrowser receives the code on a loopback address (RFC 8252, section 7.3).
func withBrowser(ctx context.Context, c *signon.Client, address string, out io.Writer) (signon.Tokens, error) {
	host, _, _ := net.SplitHostPort(address)
	if host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return signon.Tokens{}, process.Usagef("--listen: %q must be a loopback address with a port, such as 127.0.0.1:7406", address)
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return signon.Tokens{}, process.Usagef("%w: end the other pentad login, or use --device", err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	c.Origin = "http://" + net.JoinHostPort(host, port)
	attempt, link, err := c.Begin(ctx)
	if err != nil {
		return signon.Tokens{}, err
	}
	callbacks := make(chan url.Values, 1)
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !attempt.Matches(r.URL.Query()) {
			http.Error(w, "This page belongs to another sign-in. Open the link that pentad login has printed.", http.StatusBadRequest)
			return
		}
		const page = "You can close this page. pentad login shows the result in your terminal.\n"
		w.Header().Set("Content-Length", strconv.Itoa(len(page))) // the page must be complete before the server closes
		fmt.Fprint(w, page)
		_ = http.NewResponseController(w).Flush()
		select {
		case callbacks <- r.URL.Query():
		default:
		}
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	plain.Line(out, "Waiting until you sign in at this link. If this machine has no browser, use --device.")
	plain.Line(out, "%s", link)
	openBrowser(link)
	select {
	case callback := <-callbacks:
		return c.Finish(ctx, attempt, callback)
	case <-ctx.Done():
		return signon.Tokens{}, fmt.Errorf("the browser has not returned to %s%s, which the provider must allow as a redirect URI", c.Origin, signon.CallbackPath)
	}
}

// openBrowser ignores failures, because the user has the link.
func openBrowser(link string) {
	command := browserCommand(runtime.GOOS, os.Getenv("BROWSER"), link)
	if browser := exec.Command(command[0], command[1:]...); browser.Start() == nil {
		_ = browser.Process.Release()
	}
}

// browserCommand returns the command that opens a link in the chosen browser, or else in the system's default one.
func browserCommand(goos, chosen, link string) []string {
	switch {
	case chosen != "":
		return []string{chosen, link}
	case goos == "darwin":
		return []string{"open", link}
	case goos == "windows":
		return []string{"rundll32", "url.dll,FileProtocolHandler", link} // cmd /c start would split the link at each &
	default:
		return []string{"xdg-open", link}
	}
}

// printCredential prints a valid token as client-go's ExecCredential. It never asks the user, so no script waits for a browser.
func (a *account) printCredential(ctx context.Context, out io.Writer) error {
	c, err := a.client()
	if err != nil {
		return err
	}
	var tokens *signon.Tokens
	err = a.update(ctx, func(saved *signon.Tokens) error {
		if tokens = saved; saved.ID == "" {
			return fmt.Errorf("you are not signed in at %s", a.issuer)
		}
		return c.Renew(ctx, saved)
	})
	if err != nil {
		return fmt.Errorf("%w. Run pentad login; %s", err, signon.WayIn)
	}
	askAgain := tokens.RenewAt
	if askAgain.After(tokens.Expires) {
		askAgain = tokens.Expires
	}
	return json.NewEncoder(out).Encode(map[string]any{
		"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
		"status": map[string]any{"token": tokens.ID, "expirationTimestamp": askAgain},
	})
}
