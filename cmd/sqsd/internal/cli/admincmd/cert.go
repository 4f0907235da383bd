package admincmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
)

// cert is the command "sqsd cert".
func cert() *cobra.Command {
	return cmdkit.Group(&cobra.Command{
		Use: "cert", Short: "Create certificates for mutual TLS between nodes",
		Long: `Creates a certificate authority (CA) and node certificates for mutual TLS between the nodes of a cluster.
A node can also use its certificate to serve HTTPS to clients.`,
		Example: `  sqsd cert ca certs
  sqsd cert node certs --host a.example.org
  sqsd --peer-certs certs/a.example.org …`,
	}, certNode(), certCA())
}

func certNode() *cobra.Command {
	var hosts []string
	cmd := &cobra.Command{
		Use: "node DIR --host NAME", Short: "Create a node certificate for --peer-certs, signed by the CA in DIR",
		Long: `Creates the directory DIR/NAME with the node's certificate, its private key and the CA certificate. Copy the
directory to the node. The certificate is valid for two years.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			made, err := certs.NewNode(args[0], hosts, time.Now())
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "copy %s to the node and pass it as --peer-certs\n", made)
			}
			return err
		},
	}

	cmd.Flags().StringArrayVar(&hosts, "host", nil, "host `name` or IP address at which clients reach the node (repeatable)")
	cmd.MarkFlagRequired("host")
	return cmd
}

func certCA() *cobra.Command {
	return &cobra.Command{
		Use: "ca DIR", Short: "Create a certificate authority (CA) for a cluster",
		Long: `Creates a CA in DIR, valid for ten years. The cluster trusts any holder of a certificate signed by this CA as a
node, so do not store DIR/ca.key on the nodes.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := certs.NewCA(args[0], time.Now())
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "keep %s safe: anyone who has its ca.key can issue node certificates\n", args[0])
			}
			return err
		},
	}
}
