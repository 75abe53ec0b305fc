package doctor

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/internal/control/checkup"
)

const (
	answersIn  = 5 * time.Second
	measuresIn = checkup.Patience + answersIn
	maxAnswer  = 256 << 20
)

// answer is an HTTP response, with what it reveals about its sender.
type answer struct {
	// code is 0 without a response. err is nil only for a complete one with code 200.
	code int
	body []byte
	err  error
	// clock is nil without a Date header, and chain is empty without verified TLS.
	clock *offset
	chain []*x509.Certificate
}

// offset bounds how far a clock is ahead of this machine's.
type offset struct{ least, most time.Duration }

// ask makes one request. It decodes JSON into the value unless that is nil.
func ask(ctx context.Context, limit time.Duration, at client.Endpoint, method, path string, into any) answer {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, at.URL+path, nil)
	if err != nil {
		return answer{err: err}
	}
	sent := time.Now()
	response, err := at.HTTP.Do(request)
	if err != nil {
		if ctx.Err() != nil {
			err = fmt.Errorf("no answer within %s", limit)
		} else if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err
		}
		return answer{err: err}
	}
	defer response.Body.Close()
	a := answer{code: response.StatusCode}
	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil { // whole seconds, taken during the request (RFC 9110, 6.6.1)
		a.clock = &offset{time.Until(date), date.Add(time.Second).Sub(sent)}
	}
	if response.TLS != nil && len(response.TLS.VerifiedChains) > 0 {
		a.chain = response.TLS.VerifiedChains[0]
	}
	switch a.body, a.err = io.ReadAll(io.LimitReader(response.Body, maxAnswer+1)); {
	case a.err != nil:
	case len(a.body) > maxAnswer:
		a.err = fmt.Errorf("the answer has more than %d MiB", maxAnswer>>20)
	case a.code != http.StatusOK:
		status := struct{ Message string }{strings.TrimSpace(string(a.body))}
		_ = json.Unmarshal(a.body, &status) // otherwise it is plain text
		a.err = fmt.Errorf("%s: %.300s", response.Status, status.Message)
	case into != nil:
		a.err = json.Unmarshal(a.body, into)
	}
	return a
}
