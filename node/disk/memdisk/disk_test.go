package memdisk_test

import (
	"testing"

	"sqsd/node/disk"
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

func TestScanErasesTheSlicesThatItHasLent(t *testing.T) {
	var b disk.Batch
	b.Set([]byte("key"), []byte("value"))
	c := memdisk.New()
	if err := c.Write(&b); err != nil {
		t.Fatal(err)
	}

	var keptKey, keptValue []byte
	err := c.Scan(nil, []byte{0xff}, func(key, value []byte) bool {
		keptKey, keptValue = key, value
		return true
	})
	if err != nil || string(keptKey) != "\x00\x00\x00" || string(keptValue) != "\x00\x00\x00\x00\x00" {
		t.Errorf("after the scan its slices hold %q and %q, error %v; want zeros", keptKey, keptValue, err)
	}
	if value, err := c.Get([]byte("key")); err != nil || string(value) != "value" {
		t.Errorf("after the scan the store has %q, error %v", value, err)
	}
}
