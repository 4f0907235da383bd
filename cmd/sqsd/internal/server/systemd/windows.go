//go:build windows

package systemd

import "net"

// Windows has no systemd.

func Ready() error                    { return nil }
func KeepsPorts() bool                { return false }
func Keep(string, net.Listener) error { return nil }
func Kept(string) net.Listener        { return nil }
