// Package yamlfile decodes all YAML that Pentad reads, in bounded memory. walls_test.go forbids decoding it elsewhere.
//
// The YAML libraries need hundreds of bytes for each node, and don't limit the text that aliases repeat. So an input
// passes two checks before it becomes values. The first estimates its nodes from the punctuation, without parsing it.
// The second walks the parsed nodes through all aliases, and counts exactly.
package yamlfile

import (
	"bytes"
	"fmt"
	"regexp"

	yamlv3 "go.yaml.in/yaml/v3"
)

const (
	// maxDepth limits the nesting of lists and maps.
	maxDepth = 200
	// maxTagBytes limits all %TAG directives together. The parser copies their prefixes into each node that uses them.
	maxTagBytes = 256
)

// Budget limits all inputs that are decoded with it, together. It is not safe for concurrent use.
type Budget struct {
	// Bytes limits the size of an input, and the text of all keys and values with aliases expanded.
	Bytes int
	// Nodes limits the number of keys, values, lists and maps with aliases expanded.
	Nodes int

	usedBytes, usedNodes int
}

// Default returns the budget of a configuration file.
func Default() *Budget { return &Budget{Bytes: 16 << 20, Nodes: 1_000_000} }

// Large returns the budget of an inventory, such as a registry file.
func Large() *Budget { return &Budget{Bytes: 64 << 20, Nodes: 4_000_000} }

// LimitError means that an input exceeds a limit. It may still be valid YAML.
type LimitError struct{ message string }

func (e *LimitError) Error() string { return e.message }

func exceeds(format string, args ...any) error { return &LimitError{fmt.Sprintf(format, args...)} }

func (b *Budget) tooLarge() error {
	return exceeds("the input has more than %d MiB: check that it is the right file, or split it", b.Bytes>>20)
}

var tagDirective = regexp.MustCompile(`%TAG[ \t]+!\S*[ \t]+\S+`)

// admit refuses an input that is too large to parse.
func (b *Budget) admit(data []byte) error {
	if len(data) > b.Bytes {
		return b.tooLarge()
	}

	if nodes := b.usedNodes + estimateNodes(data); nodes > b.Nodes {
		return exceeds("the input has about %d keys and values, and the limit is %d: split it", nodes, b.Nodes)
	}

	if bytes.IndexByte(data, 0) >= 0 { // UTF-16
		data = bytes.ReplaceAll(data, []byte{0}, nil)
	}
	if len(bytes.Join(tagDirective.FindAll(data, maxTagBytes), nil)) > maxTagBytes {
		return exceeds("the %%TAG directives have more than %d bytes: remove them", maxTagBytes)
	}
	return nil
}

// estimateNodes counts the punctuation that can begin a node or a comment. It also counts inside strings, because only
// a parser knows where they end. The estimate is close for usual files, and at least a third of the nodes of any file.
func estimateNodes(data []byte) int {
	// YAML has line breaks outside of ASCII too.
	blank := func(i int) bool { return i < 0 || i == len(data) || data[i] <= ' ' || data[i] >= 0x80 }

	nodes, keyCounted := 1, false
	for i, c := range data {
		switch {
		case c == ',' || c == '{' || c == '?':
			nodes++
			keyCounted = true
		case c == '[', c == '-' && blank(i+1), c == '#' && blank(i-1):
			nodes++
			keyCounted = false
		case c == ':' && (blank(i+1) || i > 0 && data[i-1] == '"'):
			nodes++
			if !keyCounted {
				nodes++
			}
			keyCounted = false
		}
	}
	return nodes
}

// spend charges a node and all below it. alias is the outermost alias that led to the node, or nil.
func (b *Budget) spend(node, alias *yamlv3.Node, depth int) error {
	if node.Kind == yamlv3.AliasNode {
		if alias == nil {
			alias = node
		}
		node = node.Alias
	}

	b.usedNodes++
	b.usedBytes += len(node.Value)

	var excess string
	switch {
	case depth > maxDepth:
		excess = fmt.Sprintf("%d levels of nesting", maxDepth)
	case b.usedNodes > b.Nodes:
		excess = fmt.Sprintf("%d keys and values", b.Nodes)
	case b.usedBytes > b.Bytes:
		excess = fmt.Sprintf("%d MiB", b.Bytes>>20)
	}
	if excess != "" && alias != nil {
		return exceeds("line %d: aliases expand the input to more than %s: use *%.40s less often", alias.Line, excess, alias.Value)
	}
	if excess != "" {
		return exceeds("line %d: the input has more than %s: make it smaller", node.Line, excess)
	}

	for _, child := range node.Content {
		if err := b.spend(child, alias, depth+1); err != nil {
			return err
		}
	}
	return nil
}
