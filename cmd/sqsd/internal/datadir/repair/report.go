package repair

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/node/queue"
)

// Reported is what is known of damage to a state. It is kept in the state's directory, and so goes with that.
type Reported struct {
	Reason string `json:"reason"`
	// Queues are those that were hit, once the state has been made anew.
	Queues []queue.Damage `json:"queues"`
}

const reportName = "damage.json"

// Report writes down that a state is damaged, so that the next start makes it anew.
func Report(dir string, reason error) error {
	return (&Reported{Reason: reason.Error()}).write(filepath.Join(dir, stateDir))
}

func (r *Reported) write(state string) error {
	data, err := json.Marshal(r)
	if err == nil {
		err = datadir.WriteFile(filepath.Join(state, reportName), 0o644, datadir.Bytes(data))
	}
	return err
}

// read returns the report in a state, or nil if there is none. One that cannot be read is one, too.
func read(state string) *Reported {
	data, err := os.ReadFile(filepath.Join(state, reportName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	r := &Reported{}
	if err == nil {
		err = json.Unmarshal(data, r)
	}
	if err != nil {
		r.Reason = err.Error()
	}
	return r
}
