package queries

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
)

// answer is the body of a response of Prometheus's HTTP API.
type answer struct {
	Status   string   `json:"status"`
	Error    string   `json:"error"`
	Warnings []string `json:"warnings"`
	Data     struct {
		ResultType string          `json:"resultType"`
		Result     json.RawMessage `json:"result"`
	} `json:"data"`
}

var errMalformed = errors.New("the answer is not a result of Prometheus: check url in the agent's configuration")

// parse returns the one finite number in a response. Its errors repeat nothing of a body except Prometheus's own messages.
func parse(code int, body []byte) (float64, error) {
	var a answer
	err := json.Unmarshal(body, &a)
	switch {
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return 0, fmt.Errorf("the agent's Prometheus answered with status %d: check the credentials in the agent's configuration", code)
	case code >= 300 && code < 400:
		return 0, fmt.Errorf("the agent's Prometheus answered with a redirect (%d), which the agent doesn't follow: set url to the final address", code)
	case err == nil && a.Status == "error":
		return 0, fmt.Errorf("the agent's Prometheus refused the query: %s", a.Error)
	case code != http.StatusOK:
		return 0, fmt.Errorf("the agent's Prometheus answered with status %d: check the server, and url in the agent's configuration", code)
	case err != nil || a.Status != "success":
		return 0, errMalformed
	}
	for _, warning := range a.Warnings {
		if !strings.HasPrefix(warning, "PromQL info:") { // Prometheus 2 lists hints about style among the warnings
			return 0, fmt.Errorf("the result may be incomplete, because Prometheus warns: %s", warning)
		}
	}
	switch a.Data.ResultType {
	case "scalar":
		return number(a.Data.Result)
	case "vector":
		return only(a.Data.Result)
	case "matrix":
		return 0, errors.New("the query returned a range of values: reduce it to one number, for example with rate() or avg_over_time()")
	case "string":
		return 0, errors.New("the query returned a string: it must return one number")
	}
	return 0, errMalformed
}

// only returns the value of a vector's only series.
func only(vector json.RawMessage) (float64, error) {
	var series []struct {
		Value     json.RawMessage `json:"value"`
		Histogram json.RawMessage `json:"histogram"`
	}
	switch err := json.Unmarshal(vector, &series); {
	case err != nil:
		return 0, errMalformed
	case len(series) == 0:
		return 0, errors.New("the query returned no series: check its metrics and labels, or add `or vector(0)` if no series means 0")
	case len(series) > 1:
		return 0, fmt.Errorf("the query returned %d series: combine them into one, for example with sum() or max()", len(series))
	case series[0].Histogram != nil:
		return 0, errors.New("the query returned a histogram: reduce it to one number, for example with histogram_quantile()")
	}
	return number(series[0].Value)
}

// number returns the value of a sample, which is a pair of a time and a text.
func number(sample json.RawMessage) (float64, error) {
	var pair []any
	if err := json.Unmarshal(sample, &pair); err != nil || len(pair) != 2 {
		return 0, errMalformed
	}
	text, _ := pair[1].(string)
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return 0, errMalformed
	case math.IsNaN(value) || math.IsInf(value, 0):
		return 0, fmt.Errorf("the query returned %v, as after a division by 0: wait for traffic, or use a longer range", value)
	}
	return value, nil
}
