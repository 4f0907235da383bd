package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"
)

type stage struct {
	config config
	copies []copied
}

// config has the field names of an OCI image configuration. Healthcheck is Docker's extension.
type config struct {
	User                  string
	Env, Entrypoint, Cmd  []string
	Volumes, ExposedPorts map[string]struct{}
	Healthcheck           struct {
		Test        []string
		StartPeriod time.Duration
	}
}

type copied struct {
	source, target string
	user, group    int
}

// parseLastStage accepts only the syntax that sqsd's Dockerfile uses, so that an edit cannot reach Docker's image and miss this one.
func parseLastStage(dockerfile string) (*stage, error) {
	_, text, found := strings.Cut(dockerfile, "FROM scratch")
	if !found {
		return nil, errors.New("the Dockerfile's last stage must be FROM scratch")
	}

	s := &stage{config: config{Volumes: map[string]struct{}{}, ExposedPorts: map[string]struct{}{}}}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if err := s.apply(line); err != nil {
			return nil, fmt.Errorf("the Dockerfile's line %q: %w", line, err)
		}
	}
	return s, nil
}

func (s *stage) apply(line string) error {
	var group []string
	is := func(pattern string) bool {
		group = regexp.MustCompile("^" + pattern + "$").FindStringSubmatch(line)
		return group != nil
	}

	switch c := &s.config; {
	case is(`(#.*)?`):
	case is(`COPY --from=\w+(?: --chown=(\d+):(\d+))?((?: /[\w/]+)+) /(\w*)`):
		uid, _ := strconv.Atoi(group[1]) // root without --chown
		gid, _ := strconv.Atoi(group[2])
		for source := range strings.FieldsSeq(group[3]) {
			s.copies = append(s.copies, copied{path.Base(source), cmp.Or(group[4], path.Base(source)), uid, gid})
		}
	case is(`USER ([\d:]+)`):
		c.User = group[1]
	case is(`ENV((?: \w+=[\w/.:-]*)+)`):
		c.Env = append(c.Env, strings.Fields(group[1])...)
	case is(`VOLUME (/\w+)`):
		c.Volumes[group[1]] = struct{}{}
	case is(`EXPOSE ([\d ]+)`):
		for port := range strings.FieldsSeq(group[1]) {
			c.ExposedPorts[port+"/tcp"] = struct{}{}
		}
	case is(`HEALTHCHECK --start-period=(\w+) CMD \[(.*)`):
		period, err := time.ParseDuration(group[1])
		c.Healthcheck.StartPeriod = period
		return errors.Join(err, json.Unmarshal([]byte(`["CMD",`+group[2]), &c.Healthcheck.Test))
	case is(`ENTRYPOINT (\[.*)`):
		return json.Unmarshal([]byte(group[1]), &c.Entrypoint)
	case is(`CMD (\[.*)`):
		return json.Unmarshal([]byte(group[1]), &c.Cmd)
	default:
		return errors.New("add this syntax to cmd/internal/image")
	}
	return nil
}
