package worker

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Statuses is a set of HTTP statuses, as inclusive ranges. The zero value stands for defaultSuccess.
type Statuses [][2]int

// defaultSuccess has the statuses which say that the work is done. With 202 it is not, and applications for Beanstalk use that for a retry.
var defaultSuccess = Statuses{{200, 201}, {204, 204}}

func (s Statuses) orDefault() Statuses {
	if len(s) == 0 {
		return defaultSuccess
	}
	return s
}

// Has reports whether the set contains a status.
func (s Statuses) Has(status int) bool {
	return slices.ContainsFunc(s.orDefault(), func(r [2]int) bool { return r[0] <= status && status <= r[1] })
}

var statusRange = regexp.MustCompile(`^\s*(?:(\d\d\d)(?:\s*-\s*(\d\d\d))?|(\d)(?:xx|XX))\s*$`)

// DefaultRejections lists the statuses that blame the message.
const DefaultRejections = "400,409,412,413,415,422,431"

// ParseRejections parses a list of statuses that blame the message.
func ParseRejections(list string) (s Statuses, err error) {
	err = s.add(list, 300, 599, "400-404,500")
	return s, err
}

// Set adds a list of statuses that mean success, such as "200-299,404" or "2xx". It is part of [pflag.Value], as are String and Type.
// It excludes 5xx: proxies send those for a target that is down, so its outage would delete the backlog.
func (s *Statuses) Set(list string) error { return s.add(list, 200, 499, "200-299,404") }

func (s *Statuses) add(list string, lowest, highest int, example string) error {
	for item := range strings.SplitSeq(list, ",") {
		var low, high int
		switch m := statusRange.FindStringSubmatch(item); {
		case m == nil:
		case m[3] != "":
			low, _ = strconv.Atoi(m[3] + "00")
			high = low + 99
		default:
			low, _ = strconv.Atoi(m[1])
			high = low
			if m[2] != "" {
				high, _ = strconv.Atoi(m[2])
			}
		}

		if low < lowest || high < low || high > highest {
			return fmt.Errorf("must list statuses and ascending ranges from %d to %d, such as %s", lowest, highest, example)
		}
		*s = append(*s, [2]int{low, high})
	}
	return nil
}

func (s Statuses) String() string {
	var items []string
	for _, r := range s.orDefault() {
		item := strconv.Itoa(r[0])
		if r[1] > r[0] {
			item += "-" + strconv.Itoa(r[1])
		}
		items = append(items, item)
	}
	return strings.Join(items, ",")
}

// Type shows in the help.
func (Statuses) Type() string { return "statuses" }
