package vm

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// cutList is a text that is cut at the items of one list. The cuts are only a guess: see DESIGN.md for how they are confirmed.
type cutList struct {
	// frame is the text with a marker as the list's only item.
	frame []byte
	// items is empty if no list was found.
	items [][]byte
}

// notation says how lists are written.
type notation struct {
	json bool
	// services and instances match the text before the first item of these lists.
	services, instances *regexp.Regexp
}

var (
	jsonNotation  = notation{json: true, services: jsonKey("services"), instances: jsonKey("instances")}
	blockNotation = notation{services: blockKey("services"), instances: blockKey("instances")}
)

func jsonKey(key string) *regexp.Regexp { return regexp.MustCompile(`"` + key + `"\s*:\s*\[`) }

func blockKey(key string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^[ -]*"?` + key + `"?:( *(#.*)?\r?\n)+`)
}

// cut cuts the list after key out of text.
func (n notation) cut(text []byte, key *regexp.Regexp, marker string) cutList {
	at := key.FindIndex(text)
	if at == nil {
		return cutList{frame: text}
	}
	head, list := text[:at[1]], text[at[1]:]
	split, item := jsonItems, `"`+marker+`"`
	if !n.json {
		split, item = blockItems, string(list[:indentation(list)])+"- "+item+"\n"
	}
	items, tail := split(list)
	if len(items) == 0 {
		return cutList{frame: text}
	}
	return cutList{slices.Concat(head, []byte(item), tail), items}
}

func indentation(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " ")) }

// blockItems splits the YAML list with which text begins. An item has its dash, and the comments and empty lines after it.
func blockItems(text []byte) (items [][]byte, tail []byte) {
	column, start, end := indentation(text), 0, 0
	for line := range bytes.Lines(text) {
		indent := indentation(line)
		rest := line[indent:]
		if indent <= column && len(rest) > 0 && rest[0] != '#' && rest[0] != '\r' && rest[0] != '\n' {
			if indent < column || len(rest) < 2 || rest[0] != '-' || rest[1] > ' ' {
				break
			}
			if end > 0 {
				items, start = append(items, text[start:end]), end
			}
		}
		end += len(line)
	}
	if end == 0 {
		return nil, nil
	}
	return append(items, text[start:end]), text[end:]
}

// jsonItems splits the JSON array whose opening bracket came just before text.
func jsonItems(text []byte) (items [][]byte, tail []byte) {
	start, depth := 0, 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case ',':
			if depth == 0 {
				items, start = append(items, text[start:i]), i+1
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth >= 0 {
				continue
			}
			if len(bytes.TrimSpace(text[start:i])) == 0 {
				return nil, nil
			}
			return append(items, text[start:i]), text[i:]
		}
	}
	return nil, nil
}

// decode decodes a piece of a file. It returns nil if the piece is invalid, or could mean something else within the file.
func (n notation) decode(piece []byte) any {
	if !utf8.Valid(piece) || n.json && !json.Valid(piece) || bytes.Count(piece, []byte("\r")) != bytes.Count(piece, []byte("\r\n")) {
		return nil
	}
	// The decoder takes the first three for line breaks, like a single CR. A byte order mark counts only at the start, and a directive
	// changes the tags of other pieces.
	for _, special := range []string{"\u0085", "\u2028", "\u2029", byteOrderMark, "%TAG"} {
		if bytes.Contains(piece, []byte(special)) {
			return nil
		}
	}
	for line := range bytes.Lines(piece) {
		if !n.json && bytes.HasPrefix(line[indentation(line):], []byte("\t")) { // the line before decides whether this is allowed
			return nil
		}
	}

	document, err := decodeNode(piece)
	if err != nil || hasAlias(document) {
		return nil
	}

	value, err := yamlfile.Value(document)
	if err != nil {
		return nil
	}
	return value
}

const byteOrderMark = "\ufeff"

func hasAlias(n *yaml.Node) bool {
	return n.Kind == yaml.AliasNode || slices.ContainsFunc(n.Content, hasAlias)
}

// decodeItems decodes items of one list. It returns false unless each gives one value.
func (n notation) decodeItems(items ...[]byte) ([]any, bool) {
	text := bytes.Join(items, nil)
	if n.json {
		text = slices.Concat([]byte("["), bytes.Join(items, []byte(",")), []byte("]"))
	}
	values, _ := n.decode(text).([]any)
	return values, len(values) == len(items)
}
