package cmdkit

import (
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/config/value"
)

// StrictFlags gives every flag of a command tree two rules that pflag lacks. An empty value is an error, because it is usually an unset
// shell variable. Integers are decimal, whereas pflag reads 010 as 8.
func StrictFlags(cmd *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{cmd.Flags(), cmd.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) { makeStrict(f) })
	}
	for _, sub := range cmd.Commands() {
		StrictFlags(sub)
	}
}

// AllowEmpty exempts a flag whose empty value is its strictest, so that an unset shell variable does no harm.
func AllowEmpty(flags *pflag.FlagSet, name string) { makeStrict(flags.Lookup(name)).ifEmpty = nil }

// AddNegation adds the switch --no-NAME, which is the only way to give the flag NAME the empty value.
func AddNegation(flags *pflag.FlagSet, name, usage string) {
	f := flags.Lookup(name)
	strict := makeStrict(f)
	strict.ifEmpty = fmt.Errorf("is empty: give a value, or use --no-%s", name)
	conflict := fmt.Errorf("use either --%s or --no-%[1]s", name)

	flags.BoolFunc("no-"+name, usage, func(text string) error {
		if text != "true" {
			return errors.New("takes no value")
		}
		if f.Changed && strict.conflict == nil {
			return conflict
		}
		f.Changed = true
		strict.conflict = conflict
		return strict.Value.Set("")
	})
}

// strictValue is the value of a flag that follows the rules of [StrictFlags].
type strictValue struct {
	pflag.Value
	ifEmpty  error
	conflict error // set once the flag's negation has been given
}

func makeStrict(f *pflag.Flag) *strictValue {
	if strict, is := f.Value.(*strictValue); is {
		return strict
	}

	strict := &strictValue{Value: f.Value, ifEmpty: errors.New("is empty: give a value, or omit the flag")}
	f.Value = strict
	if f.DefValue == "[]" { // the help omits an empty default only for pflag's own types
		f.DefValue = ""
	}
	return strict
}

// Set is part of [pflag.Value].
func (v *strictValue) Set(text string) error {
	if value.Unquote(text) == "" && v.ifEmpty != nil {
		return v.ifEmpty
	}
	if v.conflict != nil {
		return v.conflict
	}

	if strings.HasPrefix(strings.TrimPrefix(v.Type(), "u"), "int") {
		n, isDecimal := new(big.Int).SetString(value.Unquote(text), 10)
		if !isDecimal {
			return errors.New("must be a whole number")
		}
		text = n.String()
	}
	return v.Value.Set(text)
}
