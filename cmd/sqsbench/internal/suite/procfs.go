package suite

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// cpuOf returns the user and system CPU time of a process and its children, or 0 if the system does not report it.
func cpuOf(pid string) time.Duration {
	const tick = 10 * time.Millisecond // the kernel's unit
	var user, system, sum time.Duration
	// The times are fields 12 and 13 after the name, which may contain any character.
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

// thisMachine describes the hardware and software that the figures depend on.
func thisMachine() string {
	return fmt.Sprintf("%d cores (%s), Linux %s, %s", runtime.NumCPU(), lineOf("/proc/cpuinfo", "model name\t: "),
		lineOf("/proc/sys/kernel/osrelease", ""), runtime.Version())
}

// lineOf returns the rest of the line after a prefix in a file.
func lineOf(file, prefix string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return "unknown"
	}
	_, value, _ := strings.Cut(string(text), prefix)
	value, _, _ = strings.Cut(value, "\n")
	return value
}
