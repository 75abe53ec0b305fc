//go:build linux && e2e

package dataplanes

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/dev"
)

// checkDashboard compares the queries of the dashboard with the metrics of the Envoys, servers, agents and relays.
func (o *observed) checkDashboard() {
	var dashboard struct {
		Templating struct {
			List []struct{ Name, Type, Query string }
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	text, err := os.ReadFile("../../ops/package/dashboard.json")
	o.must(errors.Join(err, json.Unmarshal(text, &dashboard)))
	addresses := []string{o.entrance.metrics, o.between.metrics, o.beside.metrics}
	for _, name := range o.site.Supervisor().Names(dev.RoleServer, dev.RoleAgent, dev.RoleRelay) {
		addresses = append(addresses, o.site.Admin(name))
	}
	until(o.T, "the dashboard's metrics exist", func() (wrong error) {
		// Prometheus adds this series, and its labels to all others.
		exported := []record{{"__name__": "up", "job": "pentad"}, {"__name__": "up", "job": "pentad-envoy"}}
		for _, address := range addresses {
			all, err := scrapeSeries(address)
			exported, wrong = append(exported, all...), errors.Join(wrong, err)
		}
		var variables []string
		for _, v := range dashboard.Templating.List {
			if variables = append(variables, v.Name); v.Type == "query" {
				metric, label, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(v.Query, "label_values("), ")"), ", ")
				wrong = errors.Join(wrong, checkQuery(metric, "{{"+label+"}}", exported, nil))
			}
		}
		queries := 0
		for _, panel := range dashboard.Panels {
			for _, target := range panel.Targets {
				queries++
				if err := checkQuery(target.Expr, target.LegendFormat, exported, variables); err != nil {
					wrong = errors.Join(wrong, fmt.Errorf("panel %q: %w", panel.Title, err))
				}
			}
		}
		if queries == 0 {
			return errors.New("it has no queries")
		}
		return wrong
	})
}

// The parts of PromQL and of Grafana's templates that the dashboard uses.
var (
	queryVariable = regexp.MustCompile(`\$\{(\w+)\}s|\$(\w+)`)
	queryGrouping = regexp.MustCompile(`\b(?:by|on) \(([^)]*)\)`)
	querySelector = regexp.MustCompile(`\b([a-z]\w*)(?:( ?\()|\{([^}]*)\})?`)
	queryMatcher  = regexp.MustCompile(`(\w+)(?:=~|!=|=)"([^"]*)"`)
	legendLabel   = regexp.MustCompile(`\{\{(\w+)\}\}`)
)

// checkQuery returns an error for each metric, label, value of a label and variable in a query that doesn't exist. A label counts only if
// a metric of the query has it.
func checkQuery(query, legend string, exported []record, variables []string) (wrong error) {
	lacks := func(kind, name string) { wrong = errors.Join(wrong, fmt.Errorf("there is no %s %q", kind, name)) }
	for _, found := range queryVariable.FindAllStringSubmatch(query, -1) {
		if name := found[1] + found[2]; !slices.Contains(variables, name) {
			lacks("variable", name)
		}
	}
	query = queryVariable.ReplaceAllString(query, "")
	var used []record
	for _, found := range querySelector.FindAllStringSubmatch(queryGrouping.ReplaceAllString(query, ""), -1) {
		name, function := found[1], found[2] != ""
		if function || slices.Contains([]string{"sum", "max", "and", "or", "unless", "offset"}, name) {
			continue
		}
		own := slices.DeleteFunc(slices.Clone(exported), func(s record) bool { return s["__name__"] != name })
		if used = append(used, own...); len(own) == 0 {
			lacks("metric", name)
		}
		for _, matcher := range queryMatcher.FindAllStringSubmatch(found[3], -1) {
			for value := range strings.SplitSeq(matcher[2], "|") {
				if !hasLabel(own, matcher[1], value) {
					lacks("label", matcher[1]+"="+value)
				}
			}
		}
	}
	for _, found := range slices.Concat(queryGrouping.FindAllStringSubmatch(query, -1), legendLabel.FindAllStringSubmatch(legend, -1)) {
		for label := range strings.SplitSeq(found[1], ", ") {
			if label != "job" && label != "instance" && !hasLabel(used, label, "") {
				lacks("label", label)
			}
		}
	}
	return wrong
}

// hasLabel reports whether a series has a label with this value, or with any if value is empty.
func hasLabel(all []record, label, value string) bool {
	return slices.ContainsFunc(all, func(s record) bool { return s[label] != "" && (value == "" || s[label] == value) })
}

func TestWrongQueriesOfADashboardAreFound(t *testing.T) {
	exported := []record{{"__name__": "calls", "unit": "rz01"}, {"__name__": "term", "server": "hz-a"}}
	const right = `sum by (unit) (rate(calls{unit=~"rz01",unit="$unit"}[${unit}s])) or vector(0)`
	if err := checkQuery(right, "{{unit}}", exported, []string{"unit"}); err != nil {
		t.Error(err)
	}
	for _, change := range [][2]string{
		{"calls", "cals"}, {"(unit)", "(server)"}, {"unit=~", "cell=~"}, {"rz01", "rz01|rz02"}, {"$unit", "$cell"}, {"vector(0)", "other"},
	} {
		if query := strings.Replace(right, change[0], change[1], 1); checkQuery(query, "", exported, []string{"unit"}) == nil {
			t.Errorf("%s is accepted", query)
		}
	}
	if checkQuery(right, "{{server}}", exported, []string{"unit"}) == nil {
		t.Error("a legend with the label of another metric is accepted")
	}
}
