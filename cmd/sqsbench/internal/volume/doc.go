// Package volume emulates a cloud machine's network volume and memory limit. It needs Linux and root.
//
// A volume is ext4 on a new loop device. The device's backing file is a FUSE mount, whose server, the emulator, keeps the blocks in memory
// and delays each response. Unlike a slow FUSE directory, this has a real page cache, read-ahead and journal above the delay.
//
// Reads and writes share a volume's limits, and a volume saves up to one second of unused capacity. A request has at most 256 KiB, and
// takes another 2 µs per KB. Up to 64 requests are in flight, and read-ahead is 128 KiB. The device has no write cache, so a sync costs
// only its writes.
package volume
