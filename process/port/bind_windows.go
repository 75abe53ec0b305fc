package port

import "errors"

// bind fails, because no estate runs on Windows.
func bind(int, int, bool) (release func(), err error) { return nil, errors.ErrUnsupported }
