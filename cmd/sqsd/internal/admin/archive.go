package admin

import (
	"io"
	"net/http"
	"time"

	"sqsd/cmd/sqsd/internal/backup"
)

// patience is how long an archive may stand still on its way.
const patience = time.Minute

// steady moves the deadlines of a connection on with everything that passes, so that an archive of any size can be sent.
type steady struct {
	http.ResponseWriter
	body io.Reader
	conn *http.ResponseController
}

func newSteady(w http.ResponseWriter, r *http.Request) steady {
	return steady{w, r.Body, http.NewResponseController(w)}
}

func (s steady) Write(p []byte) (int, error) {
	if err := s.conn.SetWriteDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return s.ResponseWriter.Write(p)
}

func (s steady) Read(p []byte) (int, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return s.body.Read(p)
}

// serveBackup answers with an archive of all queues, and of all messages unless only=queues is asked for. The connection breaks if
// it cannot be completed.
func serveBackup(n Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		begun := false
		err := n.Survey.Cut(r.Context(), func(parts []backup.Part) error {
			begun = true
			only := backup.Options{QueuesOnly: r.FormValue("only") == "queues"}
			_, err := backup.Write(newSteady(w, r), backup.NewHeader(n.SQS.Account, n.SQS.Region), parts, only)
			return err
		})
		n.Audit.Operator(r, "Backup", err)
		switch {
		case err != nil && begun:
			panic(http.ErrAbortHandler)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// restore takes an archive in, or those queues of it that are asked for, and answers what came of it.
func restore(n Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s := newSteady(w, r)
		to := backup.Cluster{
			Shards: n.Host.FirstShards(), Account: n.SQS.Account, Region: n.SQS.Region, Do: n.Host.Do, Insist: n.Host.Insist,
			Seal: n.Seals.Seal,
		}
		asked := r.URL.Query()
		done, err := backup.Restore(r.Context(), to, backup.Choice{Queues: asked["queue"], Again: asked.Get("again")}, s)
		n.Audit.Operator(r, "Import", err)
		s.conn.SetWriteDeadline(time.Now().Add(patience))
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		writeJSON(w, done)
	}
}
