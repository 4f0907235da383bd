// Package volume emulates a cloud machine's network volume and memory limit. It needs Linux and root.
//
// A volume is ext4 on a new loop device. The device's backing file is a FUSE mount, whose server, the emulator, keeps the blocks in memory
// and delays each response. Unlike a slow FUSE directory, this has a real page cache, read-ahead and journal above the delay.
package volume
