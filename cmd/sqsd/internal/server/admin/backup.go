package admin

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/node/backup"
	"sqsd/node/daemon"
	"sqsd/node/topology/cluster"
)

// streamIdleTimeout is how long a backup or restore stream may stall.
const streamIdleTimeout = time.Minute

// idleTimeoutStream extends the connection's deadline on every read and write, so that only a stall times out, whatever the size.
type idleTimeoutStream struct {
	http.ResponseWriter
	body  io.Reader
	conn  *http.ResponseController
	begun bool // something was written
}

func newIdleTimeoutStream(w http.ResponseWriter, r *http.Request) *idleTimeoutStream {
	return &idleTimeoutStream{ResponseWriter: w, body: r.Body, conn: http.NewResponseController(w)}
}

func (s *idleTimeoutStream) Write(p []byte) (int, error) {
	if err := s.conn.SetWriteDeadline(time.Now().Add(streamIdleTimeout)); err != nil {
		return 0, err
	}
	s.begun = true
	return s.ResponseWriter.Write(p)
}

func (s *idleTimeoutStream) Read(p []byte) (int, error) {
	if err := s.conn.SetReadDeadline(time.Now().Add(streamIdleTimeout)); err != nil {
		return 0, err
	}
	return s.body.Read(p)
}

// recordBackup records that the client has stored a complete backup.
func (n *Node) recordBackup(w http.ResponseWriter, _ *http.Request) {
	if err := n.Dir.RecordBackup(); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// serveBackup streams a backup of all queues and, unless the request has only=queues, all messages. It aborts the connection if the
// backup fails midway. The body of a POST is the base for an incremental backup.
func serveBackup(n Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		out := newIdleTimeoutStream(w, r)
		base, err := n.readBase(r, out)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		_, err = n.Backup(r.Context(), out, daemon.BackupRequest{
			Base:       base,
			QueuesOnly: r.FormValue("only") == "queues",
			Partial:    r.FormValue("partial") == "true",
		})
		n.Audit.Operator(r, "Backup", err)

		switch {
		case err != nil && out.begun:
			panic(http.ErrAbortHandler)
		case err != nil:
			if r.FormValue("partial") != "true" {
				err = fmt.Errorf("%w; sqsd status names the unavailable shards, and sqsd backup --partial saves the others", err)
			}
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// maxBaseBytes bounds a base, which has a few hundred bytes for each queue with messages and three for each gap between its messages.
const maxBaseBytes = 128 << 20

// readBase returns the base of an incremental backup, or nil for a full one.
func (n *Node) readBase(r *http.Request, body *idleTimeoutStream) (*backup.Base, error) {
	if r.Method != http.MethodPost {
		return nil, nil
	}
	base, err := backup.ReadBase(http.MaxBytesReader(nil, io.NopCloser(body), maxBaseBytes))
	if err == nil && n.Peers.Cluster() == (cluster.ID{}) { // the nodes of a cluster are never repaired, and must all set the same value
		base.Repair, err = n.Dir.LastRepair()
	}
	if err != nil {
		return nil, err
	}
	return base, body.conn.SetReadDeadline(time.Time{}) // its expiry would cancel the request
}

// restore imports the backup in the request body, or the selected queues, topics or shards of it, and responds with a summary.
func restore(n Node, dryRun bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		shards, err := n.selectedShards(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		s := newIdleTimeoutStream(w, r)
		var done backup.Restored
		asked := r.URL.Query()
		selection := backup.Selection{
			Queues: asked["queue"], Topics: asked["topic"], Shards: shards, Again: asked.Get("again"), DryRun: dryRun,
			Replace: asked.Get("replace") == "true", Verified: asked.Get("verified"),
			OverwriteSettings: asked.Get("overwriteSettings") == "true", RestartRetention: asked.Get("restartRetention") == "true",
			SkipExpired: asked.Get("skipExpired") == "true",
		}
		if len(selection.Topics) > 0 { // the CLI of release 0.8.0 adds an empty name
			selection.Queues = slices.DeleteFunc(selection.Queues, func(name string) bool { return name == "" })
		}

		lines, err := backupfile.Unpack(s)
		if err == nil {
			ahead := backupfile.ReadAhead(lines)
			done, err = n.Restore(r.Context(), ahead, selection, n.EncryptionKeys)
			ahead.Close()
		}

		if !dryRun {
			n.Audit.Operator(r, "Import", err, "topics", selection.Topics, "queues", selection.Queues, "shards", selection.Shards,
				"overwrite_settings", selection.OverwriteSettings, "restart_retention", selection.RestartRetention)
		}

		s.conn.SetWriteDeadline(time.Now().Add(streamIdleTimeout))
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		writeJSON(w, done)
	}
}
