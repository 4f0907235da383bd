// Package fitness decides, once for all shards of a node, which nodes should not lead because they are slow or keep failing.
//
// A node measures its own delays in rounds: how late its timers fire, how long its log takes to sync, and the round trip to a
// quorum. It reports them to its peers, each with the load that could explain it. A measurement round is bad if most peers were much faster
// without having much less to do, so neither uniform slowness nor overload counts. After several bad rounds the node declares itself slow.
// Only the node itself decides that, so peers cannot disagree and pass leadership back and forth.
//
// A node whose whole zone has always been far away is distant instead. It avoids leadership too, but operators see no fault.
//
// A node that crashes cannot remember it, so its peers count its failures as a leader instead.
//
// All verdicts last for a probation that doubles with each relapse. They only rank the candidates for leadership: safety does not depend
// on them, and a node on probation still votes, campaigns, and leads if no better voter can.
//
// # Files
//
//	monitor.go    measurements and verdicts
//	report.go     what nodes exchange, and how they compare it
//	distance.go   what tells a distant site from a slow network
//	probation.go  how long a verdict lasts
//	stall.go      a disk that does not respond at all
package fitness
