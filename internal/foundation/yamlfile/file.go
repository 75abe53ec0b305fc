package yamlfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Read is like os.ReadFile, but refuses a file or a pipe that is larger than the default budget.
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	budget := Default()
	data, err := io.ReadAll(io.LimitReader(file, int64(budget.Bytes)+1))
	if len(data) > budget.Bytes {
		return nil, fmt.Errorf("%s: %w", path, budget.tooLarge())
	}
	return data, err
}

// CheckFiles checks files that a library is about to read itself, such as kubeconfigs. It leaves missing and unreadable
// files to that library. It skips pipes and devices, because they can be read only once.
func CheckFiles(paths ...string) error {
	for _, path := range paths {
		// On macOS, /dev/stdin shares its position with a redirected file.
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || path == os.Stdin.Name() {
			continue
		}

		data, err := Read(path)
		if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
			continue
		}
		if err != nil {
			return err
		}

		if err := Default().Check(data); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}
