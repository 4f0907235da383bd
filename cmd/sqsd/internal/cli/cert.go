package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/certs"
)

// cert is the command "sqsd cert".
func cert() *cobra.Command {
	return group(&cobra.Command{
		Use: "cert", Short: "Make certificates, by which the nodes of a cluster know each other",
		Long: `Makes certificates for the nodes of a cluster. Their clients can use them as well.`,
		Example: `  sqsd cert ca certs
  sqsd cert node certs --host a.example.org
  sqsd --peer-certs certs/a.example.org …`,
	}, certNode(), certAuthority())
}

func certNode() *cobra.Command {
	var hosts []string
	cmd := &cobra.Command{
		Use: "node DIR --host NAME", Short: "Make a directory for --peer-certs, by the authority in DIR",
		Long: `Makes the directory DIR/NAME with all that a node needs: copy it there. It is good for two years.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			made, err := certs.NewNode(args[0], hosts, time.Now())
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "copy %s to the node, for --peer-certs\n", made)
			}
			return err
		},
	}
	cmd.Flags().StringArrayVar(&hosts, "host", nil, "`name` or address by which clients reach the node; may be repeated")
	cmd.MarkFlagRequired("host")
	return cmd
}

func certAuthority() *cobra.Command {
	return &cobra.Command{
		Use: "ca DIR", Short: "Make an authority: whoever has a certificate of it is a node",
		Long: `Makes the authority that makes certificates, which is good for ten years. Keep DIR/ca.key where no node is.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := certs.NewAuthority(args[0], time.Now())
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "keep %s safe: whoever has its ca.key can make nodes\n", args[0])
			}
			return err
		},
	}
}
