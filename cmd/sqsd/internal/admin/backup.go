package admin

import (
	"io"
	"net/http"
	"time"

	"sqsd/cmd/sqsd/internal/backup"
)

// streamIdleTimeout is how long a backup or restore stream may stall.
const streamIdleTimeout = time.Minute

// idleTimeoutStream extends the connection's deadline on every read and write, so that only a stall times out, whatever the size.
type idleTimeoutStream struct {
	http.ResponseWriter
	body io.Reader
	conn *http.ResponseController
}

func newIdleTimeoutStream(w http.ResponseWriter, r *http.Request) idleTimeoutStream {
	return idleTimeoutStream{w, r.Body, http.NewResponseController(w)}
}

func (s idleTimeoutStream) Write(p []byte) (int, error) {
	if err := s.conn.SetWriteDeadline(time.Now().Add(streamIdleTimeout)); err != nil {
		return 0, err
	}
	return s.ResponseWriter.Write(p)
}

func (s idleTimeoutStream) Read(p []byte) (int, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(streamIdleTimeout)); err != nil {
		return 0, err
	}
	return s.body.Read(p)
}

// serveBackup streams a backup of all queues and, unless the request has only=queues, all messages. It aborts the connection if the
// backup fails midway.
func serveBackup(n Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		begun := false
		err := n.Gather.AtBarrier(r.Context(), func(parts []backup.Part) error {
			begun = true
			only := backup.Options{QueuesOnly: r.FormValue("only") == "queues"}
			_, err := backup.Write(newIdleTimeoutStream(w, r), backup.NewHeader(n.SQS.Account, n.SQS.Region), parts, only)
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

// restore imports the backup in the request body, or the selected queues of it, and responds with a summary.
func restore(n Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s := newIdleTimeoutStream(w, r)
		to := backup.Cluster{
			Shards: n.Host.InitialShards(), Account: n.SQS.Account, Region: n.SQS.Region, Do: n.Host.Do, DoWithRetry: n.Host.DoWithRetry,
			Encrypt: n.EncryptionKeys.Encrypt,
		}
		asked := r.URL.Query()
		done, err := backup.Restore(r.Context(), to, backup.Selection{Queues: asked["queue"], Again: asked.Get("again")}, s)
		n.Audit.Operator(r, "Import", err)
		s.conn.SetWriteDeadline(time.Now().Add(streamIdleTimeout))
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		writeJSON(w, done)
	}
}
