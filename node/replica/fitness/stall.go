package fitness

import "time"

// stall is the latest report of a disk that does not respond. Such a disk completes no sync, so the rounds have no sample of it.
type stall struct {
	at, waited time.Duration
}

// NoteDiskStall records that a replica has waited too long for the disk. The replica repeats that at every tick.
func (m *Monitor) NoteDiskStall(waited time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.cfg.Elapsed()
	if now-m.stall.at <= m.cfg.Tick { // another replica may have waited for longer
		waited = max(waited, m.stall.waited)
	}
	m.stall = stall{now, waited}
}

// DiskStall returns how long the disk had not responded at the latest stall, or 0 if there was none within the given time.
func (m *Monitor) DiskStall(within time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stall.waited == 0 || m.cfg.Elapsed()-m.stall.at > within {
		return 0
	}
	return m.stall.waited
}
