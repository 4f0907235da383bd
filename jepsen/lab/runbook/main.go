// Command runbook runs the commands of a manual page as they are written.
//
//	runbook [-block N] HEADING [PREFIX...]
//	runbook -check
//
// The first form runs the command blocks directly under a heading of the page $RUNBOOK, in one shell that stops at the first failure.
// PREFIX is a command that starts the shell, such as "lab on 2". The second form fails unless every block of the page has succeeded in the
// lab $LAB.
//
// A command block is a fenced block with no language, or with "sh". A line NAME=value without a command substitution defines a placeholder.
// It stays defined for the rest of the page, as in a reader's terminal. If it is an address or a path, the environment variable
// RUNBOOK_NAME replaces its value.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	number := flag.Int("block", 0, "run only this block of the section, counted from 1")
	check := flag.Bool("check", false, "fail if a block of the page has not run")
	flag.Parse()
	log.SetFlags(0)
	log.SetPrefix("runbook: ")

	if os.Getenv("RUNBOOK") == "" || os.Getenv("LAB") == "" || *check == (flag.NArg() > 0) {
		log.Fatal("usage: RUNBOOK=PAGE LAB=DIRECTORY runbook {[-block N] HEADING [PREFIX...] | -check}")
	}

	text, err := os.ReadFile(os.Getenv("RUNBOOK"))
	if err != nil {
		log.Fatal(err)
	}

	p := parse(string(text))
	record := filepath.Join(os.Getenv("LAB"), "runbook.done")
	if *check {
		err = checkAllRan(p, record)
	} else {
		err = run(p, flag.Arg(0), *number, flag.Args()[1:], record)
	}
	if err != nil {
		log.Fatalf("%s: %v", os.Getenv("RUNBOOK"), err)
	}
}

// run runs blocks and, if they succeed, appends their names to the file record.
func run(p page, heading string, number int, prefix []string, record string) error {
	blocks, err := p.section(heading, number)
	if err != nil {
		return err
	}
	script, err := p.script(blocks, replacements())
	if err != nil {
		return err
	}

	args := slices.Concat(prefix, []string{"bash", "-euo", "pipefail", "-c", script})
	shell := exec.Command(args[0], args[1:]...)
	shell.Stdin = os.Stdin
	shell.Stdout = os.Stdout
	shell.Stderr = os.Stderr
	if err := shell.Run(); err != nil {
		return fmt.Errorf("%q failed (%w):\n%s", heading, err, script)
	}

	file, err := os.OpenFile(record, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	for _, b := range blocks {
		_, failed := fmt.Fprintln(file, b)
		err = errors.Join(err, failed)
	}
	return errors.Join(err, file.Close())
}

// replacements returns the placeholders' values from the environment.
func replacements() map[string]string {
	values := map[string]string{}
	for _, variable := range os.Environ() {
		if assignment, ok := strings.CutPrefix(variable, "RUNBOOK_"); ok {
			name, value, _ := strings.Cut(assignment, "=")
			values[name] = value
		}
	}
	return values
}

func checkAllRan(p page, record string) error {
	text, err := os.ReadFile(record)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}

	ran := strings.Split(string(text), "\n")
	for _, b := range p {
		if !slices.Contains(ran, b.String()) {
			err = errors.Join(err, fmt.Errorf("the test did not run %v", b))
		}
	}
	return err
}
