package suite

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"sqsd/jepsen/harness"
)

// A shared cluster has this many teams, each with a quota and with this many users and idle queues.
const teams, usersPerTeam, queuesPerTeam = 100, 10, 100

// addTeams fills a running cluster. The quota for the empty prefix covers the measured queue.
func (s *servers) addTeams(program, dataDir string) error {
	type object = map[string]any
	var users, quotas []object
	for team := range teams {
		prefix := teamPrefix(team)
		if team == 0 {
			prefix = ""
		}
		quotas = append(quotas, object{"prefix": prefix, "maxBytes": int64(1) << 40, "maxQueues": 2 * teams * queuesPerTeam})
		for i := range usersPerTeam {
			key := object{"id": fmt.Sprintf("SQSDB%015d", len(users)), "secret": "bench", "created": time.Now()}
			users = append(users, object{"name": fmt.Sprint(teamPrefix(team), i), "policies": []object{{"name": "producer"}}, "keys": []object{key}})
		}
	}

	file := filepath.Join(s.dir, "users.json")
	text, _ := json.Marshal(object{"users": users, "quotas": quotas}) // cannot fail
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return err
	}
	if _, err := harness.Output(program, "user", "import", file, "--data-dir", dataDir); err != nil {
		return err
	}

	errs := make([]error, teams)
	var creating sync.WaitGroup
	for team := range teams {
		creating.Go(func() {
			c := s.connect(team%len(s.endpoints), time.Minute)
			defer c.Close()
			for i := 0; i < queuesPerTeam && errs[team] == nil; i++ {
				_, errs[team] = c.CreateQueue(fmt.Sprint(teamPrefix(team), i))
			}
		})
	}
	creating.Wait()
	return errors.Join(errs...)
}

func teamPrefix(team int) string { return fmt.Sprintf("team%d-", team) }
