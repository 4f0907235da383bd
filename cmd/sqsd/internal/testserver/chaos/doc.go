// Package chaos injects faults that SQS permits but rarely shows. It is a wire.Backend between the HTTP front end and the replica, and
// neither is aware of it.
//
// Whether a request gets a fault depends only on the seed, the queue, the action, and the number of earlier requests with that action and
// queue. A client with one connection therefore sees the same faults for the same seed. Each kind of fault is drawn independently, so
// changing one rate does not affect the others.
//
// Only a message's first delivery can get a fault. Faults thus cost each message at most one extra delivery, and a correct client sends
// nothing to a dead-letter queue if maxReceiveCount is above one.
package chaos
