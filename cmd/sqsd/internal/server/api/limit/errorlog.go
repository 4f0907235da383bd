package limit

import (
	"log"
	"log/slog"
	"strings"
)

// ErrorLog returns the ErrorLog for an http.Server. Most of its lines are failed TLS handshakes of probes and scanners, and have the debug
// level. That a client rejects the server's certificate is a warning, at most once a minute.
func ErrorLog(logger *slog.Logger) *log.Logger {
	return log.New(errorLog{logger, NewLoggedCounter(logger, "a client rejected this node's certificate; check the client's CA")}, "", 0)
}

type errorLog struct {
	logger   *slog.Logger
	rejected *LoggedCounter
}

func (l errorLog) Write(p []byte) (int, error) {
	line := strings.TrimSpace(string(p))
	if _, alert, _ := strings.Cut(line, ": remote error: tls: "); strings.Contains(alert, "certificate") {
		l.rejected.Add("error", line)
	}
	l.logger.Debug(line)
	return len(p), nil
}
