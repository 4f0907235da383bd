package seglog

import (
	"errors"
	"fmt"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/watermark"
)

// WatermarkName is the file that records how far the log has been acknowledged.
const WatermarkName = "SYNCED"

var (
	errLostTail    = errors.New("the end of the log is lost, with acknowledged writes")
	errNoWatermark = errors.New("the file is missing or unreadable, so the log may lack acknowledged writes")
)

func (l *Log) watermarkPath() string { return l.opts.FS.PathJoin(l.opts.Dir, WatermarkName) }

func (s *segment) position(offset int) watermark.Position {
	return watermark.Position{Segment: s.number, Offset: uint64(offset)}
}

// requireWatermark records in the head that the watermark exists. Otherwise, losing it along with the tail would leave what looks like a
// log of release 0.4.0. The record is the deletion of an empty range, which that release ignores. The caller holds mu.
func (l *Log) requireWatermark() {
	c := l.nextCommit()
	c.add(disk.OpDeleteRange, []byte(WatermarkName), []byte(WatermarkName))
	l.head().end = c.end()
}

func (op operation) requiresWatermark() bool {
	return op.kind == disk.OpDeleteRange && string(op.key) == WatermarkName && string(op.value) == WatermarkName
}

// checkTail returns an error unless the replayed head reaches the watermark.
func (l *Log) checkTail(head *segment) error {
	synced, err := watermark.Read(l.opts.FS, l.watermarkPath())
	switch {
	case err != nil:
		return err
	case synced == watermark.Position{} && head.hasWatermark:
		return fmt.Errorf("%w: %s: %w", disk.ErrCorrupt, l.watermarkPath(), errNoWatermark)
	case head.position(head.end).Compare(synced) < 0:
		return l.corrupt(head.segmentID, fmt.Errorf("%w: it was synced up to byte %d of segment %d, but ends at byte %d of segment %d",
			errLostTail, synced.Offset, synced.Segment, head.end, head.number))
	}
	return nil
}

// openWatermark sets the watermark to the end of a recovered log. The node may acknowledge all of that without writing it again.
func (l *Log) openWatermark(head *segment) (err error) {
	l.watermark, err = watermark.Open(l.opts.FS, l.watermarkPath(), head.position(head.end))
	return err
}
