package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"pentad.dev/pentad/agents/registry/remote"
)

const (
	// maxHTTPAnswer limits the answer to a login or a write.
	maxHTTPAnswer = 64 << 10
	// loginAtMost limits the logins with wrong credentials, and the logins of a user who lacks a right. Each costs the server a slow hash.
	loginAtMost = 5 * time.Second
)

// login is the result of the last login. All servers of a cluster accept its token.
type login struct {
	token       string
	err         error
	at, renewAt time.Time
}

// withToken runs a request with an access token, which is empty without credentials. If the server refuses the token, withToken logs in
// again and repeats the request once.
func (c *client) withToken(ctx context.Context, address string, request func(token string) error) error {
	token, err := c.token(ctx, address, "")
	if err != nil {
		return err
	}
	refused := request(token)
	if token == "" || !hasCode(refused, codeForbidden) {
		return refused
	}
	switch fresh, err := c.token(ctx, address, token); {
	case err != nil:
		return err
	case fresh != token:
		return request(fresh)
	}
	return refused
}

// token returns the access token. It logs in if the token is about to expire, or is the refused one.
func (c *client) token(ctx context.Context, address, refused string) (string, error) {
	if c.conn.Credentials.Username == "" {
		return "", nil
	}
	if err := c.loginTurn.Acquire(ctx, 1); err != nil {
		return "", err
	}
	defer c.loginTurn.Release(1)
	last, pause := c.login, c.conn.Pace.Of(loginAtMost)
	if time.Now().Before(last.renewAt) && (last.token != refused || time.Since(last.at) < pause) {
		return last.token, last.err
	}
	now := time.Now()
	token, lifetime, err := c.logIn(ctx, address)
	switch {
	case err == nil:
		c.login = login{token: token, at: now, renewAt: now.Add(lifetime * 4 / 5)}
	case hasCode(err, codeForbidden):
		c.login = login{err: err, at: now, renewAt: now.Add(pause)}
	}
	return token, err
}

// logIn tries the path of Nacos 3 and then the path of Nacos 2, as Alibaba's client does (HttpLoginProcessor).
func (c *client) logIn(ctx context.Context, address string) (token string, lifetime time.Duration, err error) {
	request := remote.Request{
		Method: http.MethodPost, Address: address, Limit: maxHTTPAnswer,
		Header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}},
		Body:   []byte(url.Values{"username": {c.conn.Credentials.Username}, "password": {c.conn.Credentials.Password}}.Encode()),
	}
	for _, path := range []string{"/v3/auth/user/login", "/v1/auth/users/login"} {
		request.Path = c.path(path)
		status, body, err := c.http.Do(ctx, request)
		switch {
		case err != nil:
			return "", 0, err
		case status == http.StatusNotFound, status == http.StatusNotImplemented:
			continue
		case status == http.StatusForbidden, status == http.StatusUnauthorized:
			return "", 0, &refusal{address: address, request: "the login", code: codeForbidden}
		case status != http.StatusOK: // The body is omitted, because it may name the user.
			return "", 0, fmt.Errorf("%s answers the login with status %d: check the credentials, and see the log of Nacos", address, status)
		}
		var answer struct {
			Token   string `json:"accessToken"`
			Seconds int64  `json:"tokenTtl"`
		}
		if json.Unmarshal(body, &answer) != nil || answer.Token == "" {
			return "", 0, fmt.Errorf("%s answers the login without a token: check spec.addresses, or remove spec.credentials if Nacos needs none", address)
		}
		return answer.Token, time.Duration(min(max(answer.Seconds, 1), 24*60*60)) * time.Second, nil
	}
	return "", 0, fmt.Errorf("%s has no login under %q: check spec.nacos.contextPath", address, c.settings.ContextPath)
}

func (c *client) path(path string) string {
	return strings.TrimSuffix(c.settings.ContextPath, "/") + path
}

// refusal is an answer with an error code of Nacos, or with the status of an HTTP error.
type refusal struct {
	address, request string
	code             int
	text             string
}

func (r *refusal) Error() string {
	if r.code == codeForbidden { // The server's text is omitted, because it may name the user.
		return fmt.Sprintf("%s refuses %s: check spec.credentials, and the user's rights in the namespace", r.address, r.request)
	}
	return fmt.Sprintf("%s refuses %s with code %d: %.200q", r.address, r.request, r.code, r.text)
}

func hasCode(err error, code int) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.code == code
}
