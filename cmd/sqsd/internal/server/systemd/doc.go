// Package systemd implements the parts of sd_notify(3) and sd_listen_fds(3) that sqsd uses. Outside systemd its functions do nothing.
//
// systemd's file descriptor store keeps the SQS listener open while the service restarts, even after a crash, so client connections wait
// instead of being refused. This needs FileDescriptorStoreMax in the unit, and systemd 254 or later, which announces the store in the
// FDSTORE environment variable.
package systemd
