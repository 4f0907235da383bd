// Package findings reads and writes the open findings: the failures of sweeps that are not fixed yet. "sqssim findings" adds them, a
// maintainer sets their states, and the release command checks them. See "Open findings" in docs/internals/ci.md.
package findings

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/internal/text"

	"sqsd/cmd/internal/outfile"
)

// File is the path of the list in the repository.
const File = "sim/findings.json"

const (
	version   = 1
	maxBytes  = 1 << 20
	untriaged = "untriaged"
)

// blocksRelease has every state.
var blocksRelease = map[string]bool{untriaged: true, "data": true, "access": true, "outage": true, "minor": false, "simulator": false}

// Finding is a cause of failure, with one run that shows it.
type Finding struct {
	State    string   `json:"state"`
	Note     string   `json:"note"` // the reason for the state
	Cause    string   `json:"cause"`
	Commit   string   `json:"commit"`
	Seed     uint64   `json:"seed"`
	Commands []string `json:"commands"` // reproduce the failure at the commit
}

// List has the open findings, the oldest first.
type List []Finding

type document struct {
	Version  int  `json:"version"`
	Findings List `json:"findings"`
}

// Read reads a list. It rejects whatever it does not understand, so that a typing error cannot unblock a release.
func Read(file string) (List, error) {
	content, err := text.ReadFile(file, maxBytes)
	if err != nil {
		return nil, err
	}

	list, err := parse([]byte(content))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return list, nil
}

func parse(content []byte) (List, error) {
	var d document
	err := json.Unmarshal(content, &d, json.RejectUnknownMembers(true))
	switch syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err); {
	case isSyntax:
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(content[:syntax.ByteOffset], []byte("\n")), err)
	case d.Version > version, err == nil && d.Version != version:
		return nil, fmt.Errorf("the version is %d, but this program reads version %d", d.Version, version)
	case err != nil:
		return nil, err
	}

	for _, f := range d.Findings {
		switch blocks, known := blocksRelease[f.State]; {
		case !known:
			states := strings.Join(slices.Sorted(maps.Keys(blocksRelease)), ", ")
			return nil, fmt.Errorf("seed %d has the unknown state %q: want one of %s", f.Seed, f.State, states)
		case !blocks && strings.TrimSpace(f.Note) == "":
			return nil, fmt.Errorf("seed %d has the state %q: add a note that says why it need not block a release", f.Seed, f.State)
		}
	}
	return d.Findings, nil
}

func (l List) encode() []byte {
	content, _ := json.Marshal(document{version, l}, jsontext.WithIndent("  "), jsontext.AllowInvalidUTF8(true)) // cannot fail
	return append(content, '\n')
}

// Write atomically replaces a file with the list.
func (l List) Write(file string) error {
	return outfile.Replace(file, l.encode())
}

// Add appends a finding as untriaged, unless its cause is listed.
func (l *List) Add(f Finding) {
	if !slices.ContainsFunc(*l, func(known Finding) bool { return known.Cause == f.Cause }) {
		f.State = untriaged
		*l = append(*l, f)
	}
}

// AddStrict is Add for a failure that may concern safety. A harmless finding with its cause covers only the run that was triaged, because
// two bugs can share a cause.
func (l *List) AddStrict(f Finding) {
	covers := func(known Finding) bool {
		isSameRun := known.Seed == f.Seed && strings.HasPrefix(f.Commit, known.Commit)
		mayCover := isSameRun || blocksRelease[known.State]
		return mayCover && known.Cause == f.Cause
	}

	if !slices.ContainsFunc(*l, covers) {
		f.State = untriaged
		*l = append(*l, f)
	}
}

// IsHarmless reports whether a cause is listed, and only in states that do not block a release.
func (l List) IsHarmless(cause string) bool {
	hasCause := func(f Finding) bool { return f.Cause == cause }
	return slices.ContainsFunc(l, hasCause) && !slices.ContainsFunc(l.Blocking(), hasCause)
}

// Blocking returns the findings that block a release.
func (l List) Blocking() List {
	return slices.DeleteFunc(slices.Clone(l), func(f Finding) bool { return !blocksRelease[f.State] })
}

// String returns one line per finding.
func (l List) String() string {
	var b strings.Builder
	for _, f := range l {
		fmt.Fprintln(&b, text.Escape(fmt.Sprintf("%-9s  seed %d, commit %.8s: %s", f.State, f.Seed, f.Commit, f.Cause)))
	}
	return b.String()
}
