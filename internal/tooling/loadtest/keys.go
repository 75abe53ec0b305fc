package loadtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/presentation/interpret"
	"pentad.dev/pentad/internal/tooling/loadtest/send"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/route"
)

// keys has a row for each test user, with a reserved key for each header.
type keys struct {
	headers []string
	rows    [][]string
}

// readRules returns the rules of the chain's Unitizations that reserve keys.
func readRules(ctx context.Context, c *client.Client, chain []answers.TestedService) (all []route.Rules, _ error) {
	seen := map[string]bool{"": true}
	for _, s := range chain {
		if seen[s.Unitization] {
			continue
		}
		seen[s.Unitization] = true
		u, err := c.Unitizations().Get(ctx, s.Unitization, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		if u.Spec.ReservedKeys != nil {
			all = append(all, interpret.Rules(u))
		}
	}
	return all, nil
}

// reserve returns count test users. The default is enough for a hash to reach all shards.
func reserve(all []route.Rules, count int) (k keys, _ error) {
	if len(all) == 0 {
		return k, nil
	}
	shards := 0
	for _, rules := range all {
		shards = max(shards, rules.Shards)
		if !slices.Contains(k.headers, rules.Header) {
			k.headers = append(k.headers, rules.Header)
		}
	}
	if count = cmp.Or(count, max(10_000, 30*shards)); count < shards {
		return k, process.Usagef("keys: %d: must be at least %d, the number of shards", count, shards)
	}
	for n := range uint64(count) {
		row := make([]string, len(k.headers))
		for _, rules := range all {
			i := slices.Index(k.headers, rules.Header)
			if row[i] = cmp.Or(row[i], rules.ReservedKey(n)); !rules.IsReserved(row[i]) {
				return k, process.Usagef("unitization %q doesn't reserve the key %s: give all Unitizations with the header %s the same reservedKeys",
					rules.Unitization, row[i], rules.Header)
			}
		}
		k.rows = append(k.rows, row)
	}
	return k, nil
}

// write writes the keys as CSV, with the headers' names in the first line.
func (k keys) write(path string) error {
	if len(k.rows) == 0 {
		return process.Usagef("--keys-file: no Unitization of the chain has reservedKeys: declare them, or leave the flag out")
	}
	var text bytes.Buffer
	if err := csv.NewWriter(&text).WriteAll(append([][]string{k.headers}, k.rows...)); err != nil {
		return err
	}
	return process.ReplaceFile(path, text.Bytes(), 0o644)
}

// addKeys gives the load the reserved keys of the chain. If path isn't empty, it also writes them there.
func (f *File) addKeys(ctx context.Context, c *client.Client, chain []answers.TestedService, config *send.Config, path string) error {
	rules, err := readRules(ctx, c, chain)
	if err != nil {
		return err
	}
	k, err := reserve(rules, f.Keys)
	if err != nil {
		return err
	}
	config.KeyHeaders, config.Keys = k.headers, k.rows
	if len(k.rows) == 0 {
		if strings.Contains(fmt.Sprint(f.Requests), send.Placeholder) {
			return process.Usagef("requests: %s needs a service in the chain whose Unitization has reservedKeys", send.Placeholder)
		}
		config.Keys = [][]string{{""}}
	}
	if path == "" {
		return nil
	}
	return k.write(path)
}
