// Package interop runs the official SQS clients, and libraries built on them, against a real sqsd.
//
// Its tests install packages for several languages, so they have the build tag interop; "make interop" runs them. Each official client runs
// the same session: every action, typed exceptions, FIFO, batches, long polls and dead letters. A recording proxy verifies that the session
// used every action in the expected protocol and met every error. Clients must detect a corrupt digest, survive a missing leader and
// correct clock skew, where they support that. Each library publishes and processes jobs, and must see failed ones again or in the
// dead-letter queue; one runs while the server is killed. The examples of docs/use/clients.md and the JUnit section of docs/use/testing.md
// are extracted and run too.
//
// Libraries also publish to topics and consume from the subscribed queues, and the test suites of Go Cloud and Watermill run from their
// modules. Only "make watermill" runs Watermill's, to keep CI short.
//
// Four SDKs assume a role, configured as docs/operate/roles.md says, in a network namespace that has only loopback.
//
// Clients find the server only through the standard SDK environment variables, and the server verifies their signatures. A client whose
// language or packages are unavailable is skipped with the reason, and a final summary lists what ran.
package interop
