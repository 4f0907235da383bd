package config

import (
	"errors"

	"sqsd/cmd/sqsd/internal/testserver/chaos"
)

func (s *Settings) addTestSettings() {
	s.addSwitch("test", &s.Test, "serve tests: queues are in memory only, time can be moved on, and the two windows above are 0s")
	s.add("url-file", anyText(&s.URLFile), "",
		"with --test: `file` to write the URL of the endpoint to; --listen 127.0.0.1:0 takes a free port")
	s.add("chaos", parsed(&s.Chaos, chaos.Parse), "",
		"with --test: `seed` by which the server does what SQS may do and rarely does, such as delivering a message twice")
}

// checkTest refuses what a server for tests does not have, and what only that has.
func (s *Settings) checkTest() error {
	switch {
	case !s.Test && (s.URLFile != "" || s.Chaos != nil):
		return errors.New("--url-file and --chaos are for servers with --test")
	case s.Test && (s.Signed() || s.SealKeys != "" || s.Address != ""):
		return errors.New("--test is for a server alone that serves everyone: leave out --access, --credentials, --seal-keys and what belongs " +
			"to a cluster, or leave out --test")
	}
	return nil
}
