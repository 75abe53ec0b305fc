package dev

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/port"
)

const loopback = "127.0.0.1"

// ports stores the port of each listener in a file, and reserves the ports that are in use until close.
type ports struct {
	path string

	mu     sync.Mutex
	byName map[string]int
	taken  map[int]string
	pool   port.Pool
	// reserved contains the names whose ports are in pool.
	reserved map[string]bool
}

// openPorts reads the file. Without a file, it starts with no ports.
func openPorts(path string) (*ports, error) {
	p := &ports{path: path, byName: map[string]int{}, taken: map[int]string{}, reserved: map[string]bool{}}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	if err := yamlfile.Default().UnmarshalStrict(data, &p.byName); err != nil {
		return nil, process.Usagef("ports file %s: %w", path, err)
	}
	for name, number := range p.byName {
		if number < 1 || number > 65535 {
			return nil, process.Usagef("ports file %s: %s: %d must be a port, 1 to 65535", path, name, number)
		}
		if other, there := p.taken[number]; there {
			return nil, process.Usagef(
				"ports file %s: %s and %s have the same port %d: each needs its own",
				path,
				name,
				other,
				number,
			)
		}
		p.taken[number] = name
	}
	return p, nil
}

// address returns the address of a listener. The first call reserves its stored port, or else chooses one.
func (p *ports) address(name string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.reserved[name] {
		if err := p.reserve(name); err != nil {
			return "", err
		}
		p.reserved[name] = true
	}
	return port.Address(p.byName[name]), nil
}

func (p *ports) reserve(name string) error {
	if number, stored := p.byName[name]; stored {
		if err := whileBusy(func() error { return p.pool.Keep(number) }); err != nil {
			return process.Usagef("port of %s: %w: an estate keeps its ports (%s), so stop the process that listens there, "+
				"or use a new data directory", name, err, p.path)
		}
		return nil
	}
	for {
		number, err := p.pool.Next()
		if err != nil {
			return fmt.Errorf("port of %s: %w", name, err)
		}
		if _, stored := p.taken[number]; !stored {
			p.byName[name], p.taken[number] = number, name
			return nil
		}
	}
}

// close ends the reservations. p may be nil.
func (p *ports) close() {
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.pool.Close()
	}
}

// save writes the file. Call it after the last new name.
func (p *ports) save() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	data, err := yaml.Marshal(p.byName)
	if err != nil {
		return err
	}
	return process.ReplaceFile(p.path, data, 0o644)
}
