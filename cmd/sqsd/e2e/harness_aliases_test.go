package e2e

// aliases keeps the earlier names of the cluster's layout for tests that still use them.
type aliases struct{ dirs, addresses, endpoints []string }

func (m *membership) founder(n, size int, more ...string) []string {
	return m.BootstrapArgs(n, size, more...)
}

func (m *membership) joining(n, via int, more ...string) []string { return m.JoinArgs(n, via, more...) }
