package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// failing evaluates checks, and returns those that fail with their reasons.
func failing(prometheus string, checks []check) (failed []check, err error) {
	for _, c := range checks {
		series, problem := countSeries(prometheus, c.query)
		if problem == nil && series == 0 && !c.mayBeEmpty {
			problem = errors.New("no series")
		}
		if problem != nil {
			failed = append(failed, c)
			err = errors.Join(err, fmt.Errorf("%s: %s: %w", c.source, c.query, problem))
		}
	}
	return failed, err
}

var client = http.Client{Timeout: 30 * time.Second}

// countSeries evaluates an instant query.
func countSeries(prometheus, query string) (int, error) {
	resp, err := client.PostForm(prometheus+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()

	var body struct {
		Status, Error string
		Data          struct{ Result []json.RawMessage }
	}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return 0, fmt.Errorf("%s: %w", resp.Status, err)
	}
	if body.Status != "success" {
		return 0, errors.New(body.Error)
	}
	return len(body.Data.Result), nil
}
