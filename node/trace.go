package node

import "time"

// Trace lists the stages that a call went through on the replica that it was submitted to.
type Trace []Step

// Step is a stage of a call and the monotonic time at which it began. Stage names appear in the JSON of /trace and must not change.
type Step struct {
	Stage string
	At    time.Duration
}
