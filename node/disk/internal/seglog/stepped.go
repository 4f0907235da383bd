package seglog

// Step does the work of the writer and the reclaimer of a log with Options.Stepped. All batches are durable unless it returns an error.
func (l *Log) Step() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for more := true; more && l.err == nil; {
		more = l.reclaim()
		l.awaitDurable(l.head(), l.head().end)
	}
	return l.err
}

// SyncWatermark does the periodic work of a log with Options.Stepped.
func (l *Log) SyncWatermark() error { return l.watermark.Sync() }
