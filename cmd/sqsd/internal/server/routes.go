package server

import (
	"os"
	"path/filepath"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/server/transport"
)

// The last node of a rolling restart may find the names of all its peers out of date, as they find its own. So a node leaves its peers' IP
// addresses to its next start. The file exists only while the node is stopped, and expires: a copy of the volume that is restored elsewhere
// must not find the original cluster.
const (
	routesName     = "peer-routes.json"
	routesVersion  = 1
	maxRoutesAge   = 5 * time.Minute
	maxRoutesBytes = 1 << 20
)

type routesFile struct {
	Version int              `json:"version"`
	Saved   time.Time        `json:"saved"` // not the file's modification time, which a copy renews
	Routes  transport.Routes `json:"routes"`
}

func encodeRoutes(routes transport.Routes, now time.Time) ([]byte, error) {
	return json.Marshal(routesFile{routesVersion, now.UTC(), routes}, json.Deterministic(true))
}

// decodeRoutes returns nil for a file that is corrupt, expired or of another version, because the routes only save time.
func decodeRoutes(content []byte, now time.Time) transport.Routes {
	var f routesFile
	if json.Unmarshal(content, &f) != nil || f.Version != routesVersion || now.Sub(f.Saved).Abs() > maxRoutesAge {
		return nil
	}
	return f.Routes
}

func saveRoutes(dir string, routes transport.Routes) error {
	content, err := encodeRoutes(routes, time.Now())
	if err != nil || len(routes) == 0 {
		return err
	}
	return os.WriteFile(filepath.Join(dir, routesName), content, 0o600)
}

// takeRoutes reads and removes the file, if there is one.
func takeRoutes(dir string) transport.Routes {
	name := filepath.Join(dir, routesName)
	defer os.Remove(name)
	content, err := text.ReadFile(name, maxRoutesBytes)
	if err != nil {
		return nil
	}
	return decodeRoutes([]byte(content), time.Now())
}
