package console

import (
	"crypto/rand"
	"fmt"
	"html/template"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/node/topology"
	"sqsd/wire"
)

// formatFuncs are the template functions that format values for display.
var formatFuncs = template.FuncMap{
	"count": count[int], "places": count[uint64], "total": count[uint64], "moved": count[int64], "plural": plural, "rate": rateText,
	"span": span, "since": since, "until": until, "works": isKeyValid, "rows": textRows, "commands": markCommands,
	"sentence": capitalize, "size": size, "space": humanize.IBytes, "moment": timestamp, "clock": clock, "percent": percent,
	"shards": func(ids []topology.ShardID) string { return doctor.Named("shard", ids) }, "importCommand": doctor.ImportCommand,
	"token": rand.Text, "breaks": lineBreaksOf,
	"now": timeOfDay, "readable": value.ReadableError, "instant": triage.FormatTime,
}

// command matches a command in a remedy, where it ends with its clause.
var command = regexp.MustCompile(`sqsd (queue|topic) [^,]+`)

// markCommands escapes a remedy and sets its commands in code type.
func markCommands(remedy string) template.HTML {
	return template.HTML(command.ReplaceAllString(template.HTMLEscapeString(remedy), "<code>$0</code>"))
}

// textRows returns the height of a text area for a text.
func textRows(text string) int { return min(max(strings.Count(text, "\n")+1, 3), 20) }

// percent formats a fraction as a percentage.
func percent(part float64) string { return fmt.Sprintf("%.0f %%", 100*part) }

// capitalize capitalizes the first letter.
func capitalize(text string) string {
	first, length := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[length:]
}

// count formats a number with thin spaces between thousands, which no locale reads as a decimal separator.
func count[N int | int64 | uint64](n N) string {
	digits := strconv.FormatInt(int64(n), 10)
	var b strings.Builder
	for i, d := range digits {
		if i > 0 && (len(digits)-i)%3 == 0 && digits[i-1] != '-' {
			b.WriteRune('\u202f')
		}
		b.WriteRune(d)
	}
	return b.String()
}

// plural formats a number with the singular or plural noun.
func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return count(n) + " " + many
}

// rateText formats a rate with a precision that suits its size.
func rateText(perSecond float64) string {
	switch {
	case perSecond == 0:
		return "0"
	case perSecond < 0.1:
		return "< 0.1"
	case perSecond < 10:
		return strconv.FormatFloat(math.Round(10*perSecond)/10, 'f', -1, 64)
	}
	return count(int(math.Round(perSecond)))
}

// timeFuncs are the template functions that depend on the clock of the queues.
func (c *Console) timeFuncs() template.FuncMap {
	return template.FuncMap{"age": c.age, "about": c.roughAge, "timeline": c.timeline}
}

// timeUntil returns the time left until t on the clock of the queues, which tests can advance.
func (c *Console) timeUntil(t wire.Time) time.Duration {
	return time.UnixMilli(int64(t)).Sub(c.cfg.Now())
}

// age is the time since t, or empty if t is 0.
func (c *Console) age(t wire.Time) string {
	if t == 0 {
		return ""
	}
	return span(-c.timeUntil(t))
}

// roughAge formats an age in its largest unit.
func (c *Console) roughAge(t wire.Time) string {
	words := strings.Fields(c.age(t))
	return strings.Join(words[:min(len(words), 2)], " ")
}

func since(t time.Time) string { return span(time.Since(t)) }
func until(t time.Time) string { return span(time.Until(t)) }

// span formats a duration in its two largest units.
func span(d time.Duration) string {
	s := int64(max(0, d) / time.Second)
	switch {
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return twoUnits(s/60, "min", s%60, "s")
	case s < 86400:
		return twoUnits(s/3600, "h", s/60%60, "min")
	}
	return twoUnits(s/86400, "d", s/3600%24, "h")
}

func twoUnits(large int64, unit string, small int64, smaller string) string {
	if small == 0 {
		return fmt.Sprintf("%d %s", large, unit)
	}
	return fmt.Sprintf("%d %s %d %s", large, unit, small, smaller)
}

// size formats a number of bytes.
func size(bytes int) string { return humanize.IBytes(uint64(bytes)) }

// timestamp formats a date and time in UTC.
func timestamp(t wire.Time) string {
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02 15:04:05 UTC")
}

// timeOfDay returns the current time, with which a page dates what it shows.
func timeOfDay() string { return time.Now().UTC().Format("15:04:05 UTC") }

// clock formats a clock offset that is given in seconds.
func clock(ahead float64) string {
	if ms := int(math.Round(1000 * ahead)); ms < 0 {
		return count(-ms) + " ms behind"
	} else {
		return count(ms) + " ms ahead"
	}
}
