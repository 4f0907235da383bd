package admincmd

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
)

// session holds the client and the output format of a command.
type session struct {
	admin      adminclient.Client
	output     cmdkit.Output
	references cmdkit.References
}

// Commands returns the admin commands. defaultAdmin is the default address of the admin endpoint.
func Commands(defaultAdmin string) []*cobra.Command {
	s := &session{admin: adminclient.New(&adminclient.Target{}, defaultAdmin), references: cmdkit.References{}}
	backups := s.backups()
	return []*cobra.Command{
		s.user(), s.key(), s.role(), s.issuer(), s.access(), s.quota(), s.members(), s.shards(),
		s.health(), s.status(), s.doctor(), s.safeToStop(), s.trace(),
		s.backup(backups), backups, s.importFile(), s.recoverShards(), export(), s.check(), cert(),
	}
}

// addFlags declares the flags that most commands have.
func (s *session) addFlags(flags *pflag.FlagSet) {
	s.admin.AddFlags(flags)
	s.output.AddFlag(flags)
}
