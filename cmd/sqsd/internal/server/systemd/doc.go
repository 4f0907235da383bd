// Package systemd talks to the service manager that has started this process, as sd_notify(3) and sd_listen_fds(3) say. Nothing happens
// if there is none.
//
// The manager keeps the port for clients open while the service restarts, also after a crash. So clients wait for a moment and are not
// refused. This needs FileDescriptorStoreMax in the unit, and systemd 254, which says by the variable FDSTORE that it is there.
package systemd
