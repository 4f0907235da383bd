// Package lint enforces the repository's rules as tests:
//
//   - determinism: simulated code has no goroutine, channel, wall clock, file, socket or global randomness, and no map iteration
//     whose order could matter (locks are allowed);
//   - imports: packages depend only on lower layers;
//   - scenarios: in the simulator, only the table of workloads refers to a scenario;
//   - encoders: a function that encodes a record does not write to it;
//   - size: files have at most 500 lines, and functions at most 70;
//   - formats: production code compares a data format only with a named feature gate, using >= or <;
//   - contents: a package comment that lists files lists all of them;
//   - citations: the SQS rules that comments cite exist in docs/reference/sqs-semantics.md;
//   - links: links in the documentation, the source and releases lead to existing files and headings, and the index lists every page;
//   - dependencies: go.mod gives a reason for each direct dependency;
//   - runbooks: testdata/runbooks.txt names the test of every script and procedure in the manual;
//   - quotes: the messages in docs/troubleshoot/symptoms.md exist in the source.
//
// The package has no code outside its tests.
package lint
