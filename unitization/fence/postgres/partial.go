package postgres

import (
	"context"
	"errors"
	"io/fs"
	"os"
)

// keepPartialSegments lets standbys cross timelines that began and ended in one segment.
//
// A WAL sender reads the end of a timeline from the first segment of the next one. With an archive, a promotion renames the last
// segment of the ending timeline to NAME.partial. If that was also its first one, no standby from before it could follow any more.
func (d *Driver) keepPartialSegments(ctx context.Context) error {
	own, err := d.survey(ctx, self)
	if err != nil {
		return err
	}

	for i := 1; i+1 < len(own.spans); i++ {
		s := own.spans[i]
		name := own.segmentName(s.timeline, s.begin)
		if own.segmentStart(s.begin) != own.segmentStart(own.spans[i+1].begin) || d.data.has(walFolder+"/"+name) {
			continue
		}

		// A hard link would not do: the server recycles old segments, and would then write two of them into one file.
		content, err := os.ReadFile(d.data.path(walFolder, name+".partial"))
		if err == nil {
			err = d.data.receive(name, content)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
