package checkup

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// ReadChain describes the chain in a file, together with the CA that has signed it.
func ReadChain(name, certFile, caFile string) Certificate {
	chain, err := readCertificates(certFile)
	cas, caErr := readCertificates(caFile)
	if err := cmp.Or(err, caErr); err != nil {
		return Certificate{Name: name, Error: err.Error()}
	}
	cas = slices.DeleteFunc(cas, func(ca *x509.Certificate) bool { return chain[len(chain)-1].CheckSignatureFrom(ca) != nil })
	if len(cas) > 0 {
		chain = append(chain, slices.MaxFunc(cas, byExpiry))
	}
	return Chain(name, chain...)
}

// ReadCAs describes the CA in a file that expires last. The others may remain from a rotation.
func ReadCAs(name, file string) Certificate {
	cas, err := readCertificates(file)
	if err != nil {
		return Certificate{Name: name, Error: err.Error()}
	}
	return Chain(name, slices.MaxFunc(cas, byExpiry))
}

func readCertificates(path string) ([]*x509.Certificate, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return identity.ParseCertificates(data)
}

// Disk describes the file system of a directory.
type Disk struct {
	Directory string `json:"directory"`
	// Free is in bytes.
	Free     uint64 `json:"free"`
	InMemory bool   `json:"inMemory,omitempty"`
	// Syncs are the durations of small writes with their syncs, shortest first.
	Syncs []time.Duration `json:"syncs"`
	Error string          `json:"error,omitempty"`
}

const (
	maxSyncs = 20
)

// MeasureDisk syncs a small file in a directory for at most a second, and removes it. If the disk hangs, MeasureDisk returns after Patience
// and leaves a goroutine behind, because a sync can't be interrupted.
func MeasureDisk(directory string) Disk {
	done := make(chan Disk, 1)
	go func() {
		d := Disk{Directory: directory}
		d.Error = Text(process.ExplainAccess(d.measure()))
		done <- d
	}()
	select {
	case d := <-done:
		return d
	case <-time.After(Patience):
		return Disk{Directory: directory, Error: fmt.Sprintf("the disk hangs: writes did not finish in %s", Patience)}
	}
}

func (d *Disk) measure() error {
	disk, err := system.DiskOf(d.Directory)
	if err != nil {
		return err
	}
	d.Free, d.InMemory = disk.Free, disk.InMemory
	file, err := os.CreateTemp(d.Directory, ".pentad-doctor-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) // not earlier: a file system need not sync a file without a name
	defer file.Close()
	block := make([]byte, 4<<10)
	_, _ = rand.Read(block) // zeros might be compressed away
	for began := time.Now(); len(d.Syncs) < maxSyncs && time.Since(began) < time.Second; {
		start := time.Now()
		if _, err := file.Write(block); err != nil {
			return err
		}
		if err := file.Sync(); err != nil {
			return err
		}
		d.Syncs = append(d.Syncs, time.Since(start))
	}
	slices.Sort(d.Syncs)
	return nil
}
