package harness

import (
	"fmt"
	"os"
	"strings"
)

// PeakMemory returns the highest resident memory of the running process, in bytes. It needs Linux.
func (p *Process) PeakMemory() (int64, error) {
	kib, err := p.procField("status", "VmHWM")
	return kib << 10, err
}

// BytesWritten returns how many bytes the running process has caused to be written to disk. It needs Linux.
func (p *Process) BytesWritten() (int64, error) { return p.procField("io", "write_bytes") }

func (p *Process) procField(file, name string) (n int64, err error) {
	path := fmt.Sprintf("/proc/%d/%s", p.PID(), file)
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(text), "\n"+name+":")
	if _, err := fmt.Sscan(value, &n); err != nil {
		return 0, fmt.Errorf("read %s in %s: %w", name, path, err)
	}
	return n, nil
}
