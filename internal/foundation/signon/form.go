package signon

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
)

var errMalformed = errors.New("the provider's answer is not the expected JSON object of at most 1 MiB")

// secretInHeader reports whether the client uses basic authentication (RFC 6749, section 2.3.1). Google documents the
// secret only as a field in requests for tokens.
func (c *Client) secretInHeader() bool { return c.Secret != "" && !c.Provider.isGoogle() }

// post sends a form as this client, and decodes the answer unless into is nil. A refusal is an *oauth2.RetrieveError.
func (c *Client) post(ctx context.Context, endpoint string, form url.Values, into any) error {
	form.Set("client_id", c.ID)
	if c.Secret != "" && !c.secretInHeader() && form.Has("grant_type") {
		form.Set("client_secret", c.Secret)
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if c.secretInHeader() {
		request.SetBasicAuth(url.QueryEscape(c.ID), url.QueryEscape(c.Secret))
	}

	response, err := c.Provider.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxDocument))
	if err != nil {
		return err
	}

	var refusal struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(body, &refusal) // an error page has only its status
	if response.StatusCode/100 != 2 || refusal.Code != "" {
		return &oauth2.RetrieveError{
			Response: response, Body: body, ErrorCode: refusal.Code, ErrorDescription: refusal.Description,
		}
	}

	if into != nil && json.Unmarshal(body, into) != nil {
		return errMalformed
	}
	return nil
}
