package sample

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pentad.dev/pentad/dev/sample/record"
)

const (
	pulseEvery = 40 * time.Millisecond
	// shortestStall is the shortest delay that is recorded. The least important calls wait 50 ms for the adaptive limit, so a longer
	// delay can cause refusals.
	shortestStall = 50 * time.Millisecond
)

// recordStalls records each period in which this process did not run, until ctx ends. With these records, the verdict tells a
// busy machine from a failure of Pentad.
func recordStalls(ctx context.Context, writer *record.Writer) error {
	ticker := time.NewTicker(pulseEvery)
	defer ticker.Stop()
	for last := record.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		now := record.Now()
		if now.Sub(last) > pulseEvery+shortestStall {
			if err := writer.Write(record.Line{What: record.Stalled, At: last, End: now}); err != nil {
				return err
			}
		}
		last = now
	}
}

// createRecords creates the record file for this run of a process.
func createRecords(folder, name string) (*record.Writer, error) {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return nil, err
	}
	return record.Create(filepath.Join(folder, fmt.Sprintf("%s-%d%s", name, record.Now(), record.FileExtension)))
}

// recordStalls records the stalls of a workload process in a file of its own.
func (s *Server) recordStalls(ctx context.Context) error {
	writer, err := createRecords(s.cfg.Records, s.cfg.Name)
	if err != nil {
		return err
	}
	return errors.Join(recordStalls(ctx, writer), writer.Close())
}
