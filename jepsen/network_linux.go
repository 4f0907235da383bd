package jepsen

import (
	"fmt"
	"os/exec"
	"strings"
)

// Network is a number of hosts on one switch, each in a network namespace. This process is on it, too, and is never partitioned.
type Network struct {
	hosts int
	lost  map[route]bool
}

// route is one direction between two hosts.
type route struct{ from, to int }

// NewNetwork creates the hosts 1 to n. It works only in a sandbox.
func NewNetwork(n int) (*Network, error) {
	commands := []string{"ip link add switch type bridge", "ip link set switch up", "ip addr add 10.0.0.254/24 dev switch"}
	for i := 1; i <= n; i++ {
		commands = append(commands,
			fmt.Sprintf("ip netns add host%d", i),
			fmt.Sprintf("ip link add port%d type veth peer name eth0 address %s netns host%[1]d", i, hardware(i)),
			fmt.Sprintf("ip link set port%d master switch up", i),
			fmt.Sprintf("ip -n host%d addr add %s/24 dev eth0", i, Address(i)),
			fmt.Sprintf("ip -n host%d link set lo up", i),
			fmt.Sprintf("ip -n host%d link set eth0 up", i))
	}
	return &Network{hosts: n, lost: map[route]bool{}}, run(commands...)
}

// Address is the address of a host.
func Address(host int) string { return fmt.Sprintf("10.0.0.%d", host) }

func hardware(host int) string { return fmt.Sprintf("02:00:00:00:00:%02x", host) }

// blackholeMAC is a MAC address that no host has, so frames to it are dropped silently.
const blackholeMAC = "02:00:00:00:ff:ff"

// Drop drops all packets between the hosts for which lost returns true, and restores all other routes.
func (n *Network) Drop(lost func(from, to int) bool) error {
	for from := 1; from <= n.hosts; from++ {
		var changes strings.Builder
		for to := 1; to <= n.hosts; to++ {
			way := route{from, to}
			if from == to || lost(from, to) == n.lost[way] {
				continue
			}

			n.lost[way] = !n.lost[way]
			next := hardware(to)
			if n.lost[way] {
				next = blackholeMAC
			}
			fmt.Fprintf(&changes, "neigh replace %s lladdr %s dev eth0 nud permanent\n", Address(to), next)
		}

		if changes.Len() == 0 {
			continue
		}
		batch := exec.Command("ip", "-n", fmt.Sprintf("host%d", from), "-batch", "-")
		batch.Stdin = strings.NewReader(changes.String())
		if out, err := batch.CombinedOutput(); err != nil {
			return fmt.Errorf("partition host %d: %w: %s", from, err, out)
		}
	}
	return nil
}

// On returns the command line that runs a program on a host.
func On(host int, program string, args ...string) (string, []string) {
	return "ip", append([]string{"netns", "exec", fmt.Sprintf("host%d", host), program}, args...)
}
