package audit

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxDiff is the largest size of a record's diff, in bytes.
	MaxDiff = 2 << 10
	// maxText limits each path and value, so that a long one leaves room for others.
	maxText = 200
	// maxDepth limits the work for deeply nested resources.
	maxDepth = 16
)

// Diff returns a line for each field that differs between two objects, which are JSON. One of them may be nil. It covers the spec and the
// metadata that users write, and leaves out values that may be secret.
func Diff(before, after []byte) string {
	var out strings.Builder
	a, b := children(string(before)), children(string(after))
	diff(&out, "spec", a[".spec"], b[".spec"], 0)
	a, b = children(a[".metadata"]), children(b[".metadata"])
	for _, field := range []string{".labels", ".annotations", ".ownerReferences", ".finalizers", ".deletionTimestamp"} {
		diff(&out, "metadata"+field, a[field], b[field], 0)
	}
	return Cut(strings.TrimSuffix(out.String(), "\n"), MaxDiff)
}

// Parameters returns a line for each parameter in the JSON of a decision. Every replica calls it, so a change needs a new level.
func Parameters(body []byte) string {
	var lines []string
	for step, value := range children(string(body)) {
		if !slices.Contains([]string{".apiVersion", ".kind", ".metadata", ".reason"}, step) {
			lines = append(lines, strings.TrimPrefix(step, ".")+": "+Cut(value, maxText))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Cut returns valid UTF-8 of at most limit bytes. A text that was longer ends with a mark.
func Cut(text string, limit int) string {
	const mark = " (cut)"
	if len(text) > limit {
		text = text[:limit-len(mark)] + mark
	}
	return strings.ToValidUTF8(text, "")
}

func diff(out *strings.Builder, path, before, after string, depth int) {
	if before == after || out.Len() > MaxDiff+1 {
		return
	}
	a, b := children(before), children(after)
	if len(a)+len(b) == 0 || depth == maxDepth {
		out.WriteString(Cut(path, maxText) + ": " + shown(path, before) + " -> " + shown(path, after) + "\n")
		return
	}
	steps := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(steps)
	for _, step := range slices.Compact(steps) {
		diff(out, path+step, a[step], b[step], depth+1)
	}
}

// shown returns a value as a record may keep it. Nobody can take a secret out of the trail again, so free-form values stay out.
func shown(path, value string) string {
	under := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	isImage := strings.Contains(path, ".containers[") && strings.HasSuffix(path, "].image")
	switch {
	case value == "":
		return "(none)"
	case under("spec.resources") && !isImage, under("spec.overrides") && strings.Contains(path, "].value"),
		strings.Contains(path, ".headers["), strings.Contains(path, ".query["),
		under("metadata.annotations") && !under("metadata.annotations.pentad.dev/"):
		return "(hidden)"
	}
	if address, _, hasQuery := strings.Cut(value, "?"); hasQuery && strings.Contains(address, "://") {
		value = address + `?(hidden)"`
	}
	return Cut(value, maxText)
}

// children splits a JSON object or array into its values, by ".NAME" or "[INDEX]". It runs for every write, on JSON that the API server
// has encoded, so it neither validates nor decodes.
func children(value string) map[string]string {
	if value == "" || value[0] != '{' && value[0] != '[' {
		return nil
	}
	found := map[string]string{}
	step, start, depth := "", 1, 0
	for i := 1; i < len(value); i++ {
		switch c := value[i]; {
		case c == '"':
			for i++; i < len(value) && value[i] != '"'; i++ {
				if value[i] == '\\' {
					i++
				}
			}
		case c == '{' || c == '[':
			depth++
		case depth > 0:
			if c == '}' || c == ']' {
				depth--
			}
		case c == ':':
			step, start = "."+strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(value[start:i]), `"`), `"`), i+1
		case c == ',' || c == '}' || c == ']':
			if value[0] == '[' {
				step = "[" + strconv.Itoa(len(found)) + "]"
			}
			if child := strings.TrimSpace(value[start:i]); child != "" {
				found[step] = child
			}
			start = i + 1
		}
	}
	return found
}
