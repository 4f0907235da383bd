package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// check is a query that must evaluate and, unless it is an alert's condition, find series.
type check struct {
	source     string // the alert, panel or variable
	query      string
	mayBeEmpty bool
}

// cluster has the labels that identify a cluster in Prometheus.
type cluster struct{ namespace, job string }

// readChecks derives the checks from the alerts and the dashboard in a directory.
func readChecks(dir string, c cluster) (checks []check, err error) {
	var alerts struct {
		Groups []struct {
			Name  string
			Rules []struct{ Alert, Expr string }
		}
	}
	var dashboard struct {
		Templating struct {
			List []struct{ Name, Type, Query string }
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}

	if err := cmp.Or(decode(dir, "alerts.yml", yaml.Unmarshal, &alerts), decode(dir, "grafana.json", json.Unmarshal, &dashboard)); err != nil {
		return nil, err
	}

	for _, group := range alerts.Groups {
		for _, rule := range group.Rules {
			checks = append(checks, check{rule.Alert, rule.Expr, true})
			if group.Name != "sqsd-workers" { // a cluster need not have workers
				checks = append(checks, c.selectorChecks(rule.Alert, rule.Expr)...)
			}
		}
	}

	variables := strings.NewReplacer("$namespace", c.namespace, "$job", c.job, "$queue", ".*", "$topic", ".*", "$__rate_interval", "1m")
	for _, v := range dashboard.Templating.List {
		if v.Type == "query" { // label_values(SELECTOR, LABEL)
			selector := strings.TrimPrefix(v.Query[:max(0, strings.LastIndex(v.Query, ","))], "label_values(")
			checks = append(checks, check{source: "variable " + v.Name, query: variables.Replace(selector)})
		}
	}

	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			source := "panel " + panel.Title
			query := variables.Replace(target.Expr)
			for _, s := range selectors(target.Expr) {
				if !strings.Contains(s.matchers, "$namespace") || !strings.Contains(s.matchers, "$job") {
					return nil, fmt.Errorf("%s: %s mixes all clusters: select $namespace and $job", source, s.metric)
				}
			}
			checks = append(append(checks, check{source: source, query: query}), c.selectorChecks(source, query)...)
		}
	}

	return checks, nil
}

func decode(dir, name string, unmarshal func([]byte, any) error, into any) error {
	content, err := os.ReadFile(filepath.Join(dir, name))
	if err == nil {
		err = unmarshal(content, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// alternatives matches a matcher that lists label values, such as code=~"A|B".
var alternatives = regexp.MustCompile(`(\w+)=~"(\w+(?:\|\w+)+)"`)

// selectorChecks requires series of this cluster for each selector in a query, and for each value that a selector lists.
func (c cluster) selectorChecks(source, query string) (checks []check) {
	for _, s := range selectors(query) {
		narrowed := []string{""}
		for _, m := range alternatives.FindAllStringSubmatch(s.matchers, -1) {
			for value := range strings.SplitSeq(m[2], "|") {
				narrowed = append(narrowed, fmt.Sprintf("%s=%q,", m[1], value))
			}
		}

		for _, matcher := range narrowed {
			own := fmt.Sprintf("namespace=%q,job=~%q,", c.namespace, regexp.QuoteMeta(c.job)+"(-queues)?")
			checks = append(checks, check{source: source, query: s.metric + "{" + own + matcher + s.matchers + "}"})
		}
	}
	return checks
}

type selector struct{ metric, matchers string }

// token matches what may contain a word in PromQL: a string, a range, a list of labels, a call, a number, or else a word with its matchers.
// Prometheus can parse a query for a client only from version 3, which Debian and conda-forge lack.
var token = regexp.MustCompile(
	`"[^"]*"|\[[^\]]*\]|\b(?:by|without|on|ignoring)\s*\([^)]*\)|\w+\s*\(|\d[\w.]*|(\w+)(?:\{\s*((?:"[^"]*"|[^}"])*)\})?`)

var keywords = strings.Fields("and or unless offset bool group_left group_right sum min max avg count group")

// selectors returns the series selectors in a query.
func selectors(query string) (all []selector) {
	for _, m := range token.FindAllStringSubmatch(query, -1) {
		if m[1] != "" && !slices.Contains(keywords, m[1]) {
			all = append(all, selector{m[1], m[2]})
		}
	}
	return all
}
