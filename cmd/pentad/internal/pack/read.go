package pack

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// maxInput limits the bytes of all files together.
const maxInput = 64 << 20

// Document is an object with the place where it was read, such as "orders.yaml:12".
type Document struct {
	*unstructured.Unstructured
	Source string
}

// Read returns the objects of files and directories. The path "-" stands for stdin. Each path must give at least one object, because a program
// that fails leaves an empty pipe or file, and what an Application no longer has is deleted.
func Read(stdin io.Reader, paths []string) ([]Document, error) {
	return ReadWithin(&yamlfile.Budget{Bytes: maxInput, Nodes: yamlfile.Default().Nodes}, stdin, paths)
}

// ReadWithin is like Read, with a budget for more objects than fit into one Application.
func ReadWithin(budget *yamlfile.Budget, stdin io.Reader, paths []string) ([]Document, error) {
	r := reader{left: maxInput, budget: budget}
	for _, path := range paths {
		before := len(r.documents)
		var err error
		if path == "-" {
			path = "stdin"
			err = r.stream(path, stdin)
		} else {
			err = r.path(path)
		}
		if err != nil {
			return nil, process.Usagef("%w", err)
		}
		if len(r.documents) == before {
			return nil, process.Usagef("%s has no objects: check that the command that writes them, such as helm template, has succeeded", path)
		}
	}
	return r.documents, nil
}

type reader struct {
	documents []Document
	left      int64 // of maxInput
	budget    *yamlfile.Budget
}

func (r *reader) path(root string) error {
	if !isDirectory(root) {
		return r.file(root)
	}
	// The separator makes WalkDir follow a root that is a link.
	root += string(filepath.Separator)
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		name := strings.ToLower(entry.Name())
		switch hidden := strings.HasPrefix(name, "."); {
		case hidden && entry.IsDir():
			return filepath.SkipDir
		case hidden || entry.IsDir():
			return nil
		case isDirectory(path):
			return fmt.Errorf("%s is a link to a directory: name it and its neighbors with -f, one by one", path)
		case entry.Name() == "Chart.yaml":
			return fmt.Errorf("%s is a Helm chart: pipe the output of helm template into this command", filepath.Dir(path))
		case strings.TrimSuffix(name, filepath.Ext(name)) == "kustomization":
			return fmt.Errorf("%s has a kustomization: pipe the output of kubectl kustomize into this command", filepath.Dir(path))
		case slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name)):
			return r.file(path)
		}
		return nil
	})
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (r *reader) file(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return r.stream(path, file)
}

func (r *reader) stream(name string, in io.Reader) error {
	text, err := io.ReadAll(io.LimitReader(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), r.left+1))
	r.left -= int64(len(text))
	switch {
	case err != nil:
	case r.left < 0:
		err = fmt.Errorf("the input has more than %d MiB: split it", maxInput>>20)
	case len(text) == 0:
		err = errors.New("it is empty: check that the command that writes it, such as helm template, has succeeded")
	case !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0:
		err = errors.New("it is neither UTF-8, nor UTF-16 with a byte order mark: save it as UTF-8")
	default:
		text = bytes.ReplaceAll(text, []byte("\n\ufeff"), []byte("\n")) // of files that cat has joined
		err = parse(r.budget, text, func(line int, value any) error { return r.add(fmt.Sprintf("%s:%d", name, line), value) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// add takes an object, or the objects of a List or an array.
func (r *reader) add(source string, value any) error {
	switch value := value.(type) {
	case nil:
	case []any:
		for i, item := range value {
			if err := r.add(fmt.Sprintf("%s, item %d", source, i+1), item); err != nil {
				return fmt.Errorf("item %d: %w", i+1, err)
			}
		}
	case map[string]any:
		object := &unstructured.Unstructured{Object: value}
		if items, ok := value["items"]; ok && strings.HasSuffix(object.GetKind(), "List") {
			if object.GetContinue() != "" {
				return errors.New("the list is incomplete, because it has metadata.continue: save all of it with kubectl get")
			}
			return r.add(source, items)
		}
		if kind := object.GroupVersionKind(); kind.Version == "" || kind.Kind == "" {
			return errors.New("a Kubernetes object needs apiVersion and kind, such as apps/v1 and Deployment: add them, or remove this document")
		}
		if value["items"] != nil && object.GetName() == "" {
			return fmt.Errorf("the document has items, but the kind %q: write List", object.GetKind())
		}
		r.documents = append(r.documents, Document{object, source})
	default:
		return errors.New("this is not a Kubernetes object: remove it")
	}
	return nil
}
