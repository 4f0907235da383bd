package repair

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/queue"
)

// Result describes corruption in a state store. It is saved in the store's directory, so it moves with the store.
type Result struct {
	Reason string `json:"reason"`
	// Queues are the affected queues. The repair fills them in.
	Queues []queue.Corruption `json:"queues"`
}

const reportName = "damage.json"

// Schedule flags the state store as corrupt, so that the next start repairs it.
func Schedule(dir string, reason error) error {
	return (&Result{Reason: reason.Error()}).write(filepath.Join(dir, stateDir))
}

func (r *Result) write(state string) error {
	data, err := json.Marshal(r)
	if err == nil {
		err = datadir.WriteFile(filepath.Join(state, reportName), 0o644, datadir.Bytes(data))
	}
	return err
}

// read returns the report in a state store's directory, or nil if there is none. An unreadable file also counts as a report.
func read(state string) *Result {
	name := filepath.Join(state, reportName)
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // the store reports the latter
		return nil
	}

	data, err := os.ReadFile(name)
	r := &Result{}
	if err == nil {
		err = json.Unmarshal(data, r)
	}
	if err != nil {
		r.Reason = err.Error()
	}
	return r
}
