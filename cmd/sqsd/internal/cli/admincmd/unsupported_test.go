package admincmd

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/testserver"
)

// sessionWithOldServer returns a session whose server has no route but a status without a verdict.
func sessionWithOldServer(t *testing.T) (*session, *cobra.Command) {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"node":1,"shards":8}`) })
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)

	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	return &session{admin: adminclient.Client{URL: server.URL, Target: &adminclient.Target{}}}, cmd
}

func TestStatusWithoutAVerdictIsAnError(t *testing.T) {
	s, cmd := sessionWithOldServer(t)
	if err := s.clusterFacts(cmd).Err; !errors.Is(err, adminclient.ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}

func TestImportUploadsNothingToAServerWithoutItsRoute(t *testing.T) {
	s, cmd := sessionWithOldServer(t)
	i := importCommand{session: s, cmd: cmd}
	err := i.run(func(func(io.Reader) error) error { return errors.New("the file was read") })
	if !errors.Is(err, adminclient.ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}

func TestUnknownRouteOfATestServerIsExplainedByTestMode(t *testing.T) {
	s, cmd := sessionWithOldServer(t)
	s.admin.URL += testserver.ControlPath
	if err := s.clusterFacts(cmd).Err; !errors.Is(err, adminclient.ErrTestMode) {
		t.Errorf("got %v", err)
	}
}
