package disk

// PreviewBytes is the length of a preview: the first bytes of a value, or all of a shorter one.
const PreviewBytes = 16

// Previewer is a [Reader] that remembers the previews of the values that it verified when it was opened.
type Previewer interface {
	// ScanPreviews is like Scan, but passes only the preview and the size of each value.
	ScanPreviews(lo, hi []byte, f func(key, preview []byte, size int) bool) error
}

// ScanPreviews scans the previews of any reader. Unless r is a [Previewer], it reads the whole values.
func ScanPreviews(r Reader, lo, hi []byte, f func(key, preview []byte, size int) bool) error {
	if p, ok := r.(Previewer); ok {
		return p.ScanPreviews(lo, hi, f)
	}
	return r.Scan(lo, hi, func(key, value []byte) bool { return f(key, value[:min(len(value), PreviewBytes)], len(value)) })
}
