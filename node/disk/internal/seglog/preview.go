package seglog

import "sqsd/node/disk"

// previews holds the first bytes of a segment's recovered values, by number. Only a start scans them, so later values use no memory here.
type previews [][disk.PreviewBytes]byte

func (p *previews) set(number uint32, value []byte) {
	*p = append(*p, make(previews, max(int(number)+1-len(*p), 0))...)
	copy((*p)[number][:], value)
}

// ScanPreviews implements disk.Previewer. It reads only the values that were written since Open.
func (l *Log) ScanPreviews(lo, hi []byte, f func(key, preview []byte, size int) bool) error {
	view := l.snapshot()
	defer view.Close()

	var value []byte
	err := view.err
	view.index.each(lo, hi, func(key string, at location) bool {
		if recovered := at.segment.previews; int(at.number) < len(recovered) {
			value = append(value[:0], recovered[at.number][:]...)
		} else {
			value, err = l.read(at, value)
		}
		return err == nil && f([]byte(key), value[:min(at.length, disk.PreviewBytes)], int(at.length))
	})
	return err
}
