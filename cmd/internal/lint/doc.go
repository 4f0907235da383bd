// Package lint holds the rules of the house as tests:
//
//   - determinism: in what the simulator runs there is no goroutine, channel, lock, wall clock, file, socket, global
//     randomness, and no range over a map whose order could show;
//   - imports: arrows go up only;
//   - size: no file over 500 lines, no function over 70;
//   - citations: the rules of SQS that comments cite are in docs/sqs-semantics.md;
//   - links: those of the documents lead to files and headings that exist;
//   - dependencies: go.mod says of each module that is asked for why;
//   - quotes: docs/troubleshooting.md quotes what sqsd says.
//
// It has no code outside its tests.
package lint
