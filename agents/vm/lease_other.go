//go:build !linux || portable

package vm

import "os"

// lease works only on Linux.
func lease(*os.File) (release func(), held, busy bool) { return func() {}, false, false }
