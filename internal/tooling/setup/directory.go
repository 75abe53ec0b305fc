package setup

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// Directory is where a setup keeps its CAs, passwords and history, and writes its results. Each file is replaced atomically, and only if it
// differs, so a run may be repeated or interrupted.
type Directory string

func (d Directory) at(parts ...string) string {
	return filepath.Join(append([]string{string(d)}, parts...)...)
}

// Kubeconfig returns the path of the administrator's kubeconfig.
func (d Directory) Kubeconfig() string { return d.at("kubeconfig") }

// Bundle returns the path of a machine's bundle.
func (d Directory) Bundle(machine string) string { return d.at("bundles", machine+".tar") }

// History returns what the last run has recorded. It is empty before the first.
func (d Directory) History() (h History, err error) {
	data, err := os.ReadFile(d.at("history.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &h)
	}
	if err != nil {
		return h, fmt.Errorf("%s: %w: restore the directory from your backup", d.at("history.json"), err)
	}
	return h, nil
}

// Record stores the history.
func (d Directory) Record(h History) error {
	data, err := json.MarshalIndent(h, "", "  ")
	if err == nil {
		_, err = replace(d.at("history.json"), data)
	}
	return err
}

// Write writes the bundles, the objects and a kubeconfig. It returns the machines whose bundles are new or have changed. renew names
// machines that get new certificates.
func (d Directory) Write(l *Layout, renew []string) (changed []string, err error) {
	unlock, err := d.lock()
	if err != nil {
		return nil, err
	}
	defer unlock()

	authorities, err := ca.OpenAuthorities(d.at("authorities"), l.Domain, authorityLife)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	signer := issuer{Directory: d, authorities: authorities, renew: renew}

	// The history comes first: a bundle must never have ports that a later run doesn't remember.
	historyErr := d.Record(l.History)
	objects, objectsErr := l.ObjectsYAML()
	kubeconfig, kubeconfigErr := signer.kubeconfig(l)
	if err := errors.Join(historyErr, objectsErr, kubeconfigErr); err != nil {
		return nil, err
	}
	for name, content := range map[string][]byte{"objects.yaml": objects, "kubeconfig": kubeconfig} {
		if _, err := replace(d.at(name), content); err != nil {
			return nil, err
		}
	}

	for _, machine := range l.History.Machines {
		differs, err := d.writeBundle(l, machine, signer)
		if err != nil {
			return nil, fmt.Errorf("machine %s: %w", machine, err)
		}
		if differs {
			changed = append(changed, machine)
		}
	}
	return changed, nil
}

func (d Directory) lock() (unlock func(), err error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if _, err := replace(d.at(".gitignore"), []byte("# This directory has the keys of the whole estate.\n*\n")); err != nil {
		return nil, &process.UsageError{Err: err}
	}

	file, err := system.OpenDirectoryLock(string(d))
	if err != nil {
		return nil, err
	}
	if err := system.TryLock(file); err != nil {
		_ = file.Close()
		return nil, process.Usagef("another pentad setup is writing %s: wait until it has ended", d)
	}
	return func() { _ = file.Close() }, nil
}

func (d Directory) writeBundle(l *Layout, machine string, signer issuer) (differs bool, err error) {
	b, err := l.Bundle(machine)
	if err != nil {
		return false, err
	}

	sum := sha256.Sum256(signer.authorities.Identities.Root())
	b.Estate = hex.EncodeToString(sum[:8])
	if err := signer.complete(b); err != nil {
		return false, err
	}
	for _, m := range b.Members {
		if b.Files[PasswordFile(m.Database)], err = d.password(m.Database); err != nil {
			return false, err
		}
	}

	data, err := b.Encode()
	if err != nil {
		return false, err
	}
	return replace(d.Bundle(machine), data)
}

// PasswordFile returns the file with the password of a keeper's account in its database.
func PasswordFile(database string) string { return KeeperDir(database) + "/password" }

// password returns the password of a database's keepers. It has only letters and digits.
func (d Directory) password(database string) ([]byte, error) {
	path := d.at("passwords", database)
	password, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		password = []byte(rand.Text())
		_, err = replace(path, password)
	}
	return password, err
}

// replace writes a file that only its owner can read, unless it has that content already.
func replace(path string, content []byte) (differs bool, err error) {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, content) {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return false, err
	}
	return true, process.ReplaceFile(path, content, 0o600)
}
