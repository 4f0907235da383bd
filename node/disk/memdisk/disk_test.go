package memdisk_test

import (
	"testing"

	"sqsd/node/disk/disktest"
	"sqsd/node/disk/memdisk"
)

func TestConformance(t *testing.T) {
	disktest.Run(t, func(*testing.T) disktest.Opened {
		var events []func()
		d := memdisk.Open(func(f func()) { events = append(events, f) })
		return disktest.Opened{Store: d.State, RunEvents: func() {
			for _, f := range events {
				f()
			}
			events = nil
		}}
	})
}
