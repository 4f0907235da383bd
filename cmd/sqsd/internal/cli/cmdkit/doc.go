// Package cmdkit has what sqsd's commands share: output formats, prompts, flag types, exit codes, references to queues and topics, and
// the logging and signals of long-running commands. It sends no requests.
package cmdkit
