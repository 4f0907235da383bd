package suite

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// process is a server process.
type process struct {
	cmd   *exec.Cmd
	log   string        // file with its output
	ended chan struct{} // closed when it has ended
}

func startProcess(log, program string, args ...string) (*process, error) {
	output, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer output.Close()
	p := &process{cmd: exec.Command(program, args...), log: log, ended: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = output, output
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // ProcessState has it too
		close(p.ended)
	}()
	return p, nil
}

// failure is why a process ended that should not have: its state, and the end of what it said.
func (p *process) failure() error {
	said, err := os.ReadFile(p.log)
	if err != nil {
		return err
	}
	return fmt.Errorf("%s: %v: %s", p.cmd.Path, p.cmd.ProcessState, bytes.TrimSpace(said[max(0, len(said)-1000):]))
}

// kill ends the process as kill -9 does.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

// cpuOf is the CPU time that a process and those that it has started have used, user and system; 0 if the system does not say.
func cpuOf(pid string) time.Duration {
	const tick = 10 * time.Millisecond // in which the system counts
	var user, system, sum time.Duration
	// They are the fields 12 and 13 behind the name, which may have anything in it.
	if fields := strings.Fields(lineOf("/proc/"+pid+"/stat", ") ")); len(fields) > 12 {
		if _, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system); err == nil {
			sum = (user + system) * tick
		}
	}
	threads, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, children := range threads {
		for _, child := range strings.Fields(lineOf(children, "")) {
			sum += cpuOf(child)
		}
	}
	return sum
}

// peakMemory is the most memory that the process has held, in bytes; 0 if the system does not say.
func (p *process) peakMemory() (bytes int64) {
	if n, err := fmt.Sscan(lineOf(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid), "VmHWM:"), &bytes); n == 0 || err != nil {
		return 0
	}
	return bytes << 10
}

// thisMachine describes the hardware and software that the figures depend on.
func thisMachine() string {
	return fmt.Sprintf("%d cores (%s), Linux %s, %s", runtime.NumCPU(), lineOf("/proc/cpuinfo", "model name\t: "),
		lineOf("/proc/sys/kernel/osrelease", ""), runtime.Version())
}

// lineOf is what follows a prefix in a file, up to the end of the line.
func lineOf(file, prefix string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return "unknown"
	}
	_, value, _ := strings.Cut(string(text), prefix)
	value, _, _ = strings.Cut(value, "\n")
	return value
}
