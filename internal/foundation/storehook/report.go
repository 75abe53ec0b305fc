// Package storehook has the record in which an agent reports who may call the webhook of a store's member. Servers
// pass it on to pentad doctor.
package storehook

import (
	"encoding/json"
	"fmt"
)

const (
	// KindReport is the kind of a Report in a cluster's feed of reports. The key is the Store's name.
	KindReport = "StoreWebhookReport"
	// Level is the level of the estate from which agents write the record.
	Level = 6
	// maxReport limits the record, in bytes.
	maxReport = 16 << 10
)

// Outcome says how a webhook has treated a request for its status. It is empty if the request failed in another way.
type Outcome string

// The outcomes.
const (
	Served  Outcome = "Served"
	Refused Outcome = "Refused"
)

// Report is the result of an agent's last probe.
type Report struct {
	// Agent is the outcome with the agent's settings, and Anonymous the outcome without credentials.
	Agent     Outcome `json:"agent,omitempty"`
	Anonymous Outcome `json:"anonymous,omitempty"`
	// Error is the error of the first request that failed.
	Error string `json:"error,omitempty"`
	// Credentials means that the agent has a certificate, a token or a password for the webhook.
	Credentials bool `json:"credentials,omitempty"`
	// Plaintext means that requests leave the agent's machine without TLS.
	Plaintext bool `json:"plaintext,omitempty"`
	// Problem says what needs correcting in the agent's files.
	Problem string `json:"problem,omitempty"`
}

// DecodeReport decodes the value of a record.
func DecodeReport(value []byte) (*Report, error) {
	if len(value) > maxReport {
		return nil, fmt.Errorf("the report about a webhook has %d bytes, but may have at most %d", len(value), maxReport)
	}

	var r Report
	if err := json.Unmarshal(value, &r); err != nil {
		return nil, fmt.Errorf("decode the report about a webhook: %w", err)
	}
	return &r, nil
}
