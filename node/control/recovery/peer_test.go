package recovery

import (
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/go-json-experiment/json"

	"sqsd/node/topology"
)

// Nodes of different versions exchange these messages, so existing keys must not change.
func TestPeerMessageJSONKeysAreStable(t *testing.T) {
	datadriven.RunTest(t, "testdata/messages", func(t *testing.T, _ *datadriven.TestData) string {
		var out []byte
		for _, m := range []any{
			request{Fence: []topology.NodeID{2}, Queues: &queuesRequest{}, Recover: &recoverRequest{}},
			response{Error: "e", Queues: []string{"q"}, Report: &report{Replicas: []candidate{{}}, Quarantined: []string{"d"}}},
		} {
			encoded, err := json.Marshal(m)
			if err != nil {
				t.Fatal(err)
			}
			out = append(append(out, encoded...), '\n')
		}
		return string(out)
	})
}
