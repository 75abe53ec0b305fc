package handlers

import (
	"net/url"
	"strings"
	"testing"
)

func TestAQueryThatCannotBeIsRefused(t *testing.T) {
	for query, want := range map[string]string{
		"name=orders&problems=true&limit=5": "",
		"problem=true":                      "problem: there is no such parameter, only name, namespace, cluster, problems, limit, continue",
		"problems=yes":                      `problems: "yes" must be true or false`,
		"limit=0":                           `limit: "0" must be a number from 1 to 5000`,
		"order=size":                        `order: "size" must be name or problems`,
		"order=problems&continue=a":         `continue: "a" is not`,
		"name=a&name=b":                     "name: may be given only once",
	} {
		values, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := parseListQuery(values); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", query, err, want)
		}
	}
}
