package jepsen

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"regexp"
)

// safetyAlarm matches the log lines of a safety violation that clients may not notice: a node lost synced data, or an invariant failed.
var safetyAlarm = regexp.MustCompile(`msg="[^"]*(it had acknowledged|an invariant violation)[^"]*"|^sqsd: stopped: .*`)

// SafetyAlarms returns the distinct alarms that the node has logged since the last call.
func (h *Host) SafetyAlarms() (all []error) {
	log, err := os.Open(h.LogPath())
	if err != nil {
		return []error{err}
	}
	defer log.Close()

	if _, err := log.Seek(h.logRead, io.SeekStart); err != nil {
		return []error{err}
	}

	seen := map[string]bool{}
	lines := bufio.NewReader(log)
	for {
		line, err := lines.ReadString('\n')
		if err != nil { // the last line is incomplete
			return all
		}
		h.logRead += int64(len(line))
		if said := safetyAlarm.FindString(line); said != "" && !seen[said] {
			seen[said] = true
			all = append(all, fmt.Errorf("node %d logs %s", h.ID, said))
		}
	}
}
