package serverless

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// Inputs is what the framework takes from its command line, its environment and AWS.
type Inputs struct {
	Stage string
	// Params serve both ${param:…} and ${opt:…}.
	Params    map[string]string
	LookupEnv func(name string) (string, bool)
	Region    string
	AccountID func() string
	// Import returns the value of a variable whose source is not available, or an unresolved value with the reason.
	Import func(at tree.Pos, name, reason string) *tree.Value
	// FlagPrefix precedes "stage" and "param" in the flags that warnings suggest.
	FlagPrefix string
}

// Service is a configuration whose variables are resolved when they are used.
type Service struct {
	Root *tree.Value

	in      Inputs
	file    *tree.File
	stage   *tree.Value
	files   map[string]*tree.Value // by the path in file()
	dotenv  map[string]*tree.Value // by path
	err     error
	lenient bool
}

const defaultStage = "dev"

// Load prepares the parsed configuration in root, which it modifies.
func Load(file *tree.File, root *tree.Value, in Inputs) *Service {
	s := &Service{Root: root, in: in, file: file, files: map[string]*tree.Value{}, dotenv: map[string]*tree.Value{}}
	root.Interpolate("${", s.expand)
	s.stage = root.NewString(cmp.Or(in.Stage, defaultStage)) // provider.stage may itself refer to the stage
	if in.Stage == "" {
		s.stage = firstSet(root.Get("provider", "stage"), s.stage)
	}
	return s
}

// Err returns the first error in an included file that has been needed so far.
func (s *Service) Err() error { return s.err }

// Leniently calls read. An invalid file that read includes is an unresolved value, and does not count for [Service.Err].
func (s *Service) Leniently(read func()) {
	s.lenient = true
	read()
	s.lenient = false
}

// StackName returns the name of the service's CloudFormation stack.
func (s *Service) StackName() *tree.Value {
	return s.Root.Defer(func() *tree.Value {
		if name := s.Root.Get("provider", "stackName"); name.IsSet() {
			return name
		}
		return s.qualify()
	})
}

// FunctionName returns the default name of the function with a key.
func (s *Service) FunctionName(key string) *tree.Value { return s.qualify(s.Root.NewString(key)) }

// qualify joins the service's name, the stage and any further parts.
func (s *Service) qualify(parts ...*tree.Value) *tree.Value {
	return s.Root.Join(append([]*tree.Value{firstSet(s.name(), s.Root.Unresolvedf("the service has no name")), s.stage}, parts...), "-")
}

// name returns the service's name, which versions 1 and 2 also accept as service.name.
func (s *Service) name() *tree.Value {
	return firstSet(s.Root.Get("service", "name"), s.Root.Get("service"))
}

func firstSet(values ...*tree.Value) *tree.Value {
	for _, v := range values {
		if v.IsSet() {
			return v
		}
	}
	return nil
}

// lookup returns the value of a reference. It returns nil if the source has no such value, and an unresolved value if the framework might
// find one that is not available here.
func (s *Service) lookup(at tree.Pos, ref reference) *tree.Value {
	switch ref.source + ":" + ref.address {
	case "self:service", "self:service.name":
		return s.name()
	case "sls:stage":
		return s.stage
	case "aws:accountId":
		return at.NewString(s.in.AccountID())
	case "aws:region":
		return firstSet(s.option(at, "region"), s.Root.Get("provider", "region"), at.NewString(s.in.Region))
	}

	switch ref.source {
	case "self":
		return descend(s.Root, ref.address)
	case "opt":
		return s.option(at, ref.address)
	case "param":
		return s.param(at, ref.address)
	case "env":
		return s.env(at, ref.address)
	case "file":
		return descend(s.include(at, ref.argument), ref.address)
	case "strToBool":
		if b, err := strconv.ParseBool(strings.ToLower(ref.argument)); err == nil {
			return at.NewBare(strconv.FormatBool(b))
		}
		return at.Unresolvedf("strToBool takes true, false, 1 or 0, not %q", ref.argument)
	}
	return s.in.Import(at, ref.source+":"+ref.address, "the source "+ref.source+" needs AWS or a plugin")
}

// descend follows an address of keys and list indexes, separated by dots.
func descend(v *tree.Value, address string) *tree.Value {
	if address == "" {
		return v
	}
	for key := range strings.SplitSeq(address, ".") {
		if i, err := strconv.Atoi(key); err == nil && v.Kind() == tree.List {
			v = v.Index(i)
		} else {
			v = v.Get(key)
		}
	}
	return v
}

func (s *Service) option(at tree.Pos, name string) *tree.Value {
	if name == "stage" && s.in.Stage != "" {
		return s.stage
	}
	if text, ok := s.in.Params[name]; ok {
		return at.NewString(text)
	}
	return nil
}

func (s *Service) param(at tree.Pos, name string) *tree.Value {
	if text, ok := s.in.Params[name]; ok {
		return at.NewString(text)
	}

	if s.stage.Kind() == tree.Unresolved {
		return s.stage
	}
	for _, stage := range []string{s.stage.Text(), "default"} {
		if v := firstSet(s.Root.Get("stages", stage, "params", name), s.Root.Get("params", stage, name)); v != nil {
			return v
		}
	}
	return nil
}

// include returns the content of file(path). The framework resolves every such path from the service's directory.
func (s *Service) include(at tree.Pos, path string) *tree.Value {
	if v, ok := s.files[path]; ok {
		return v
	}
	if s.err != nil {
		return at.Unresolvedf("%v", s.err) // the configuration is rejected anyway
	}

	var v *tree.Value
	file, err := at.Include(s.file, path, ".yml", ".yaml", ".json")
	if err == nil {
		v, err = file.Parse()
	}

	if err == nil {
		file.WarnDuplicates()
		v.Interpolate("${", s.expand)
	} else {
		v = at.Unresolvedf("%s %v", path, err)
		if !errors.Is(err, tree.ErrNotIncluded) {
			v = at.Unresolvedf("%v", err)
			if !s.lenient {
				s.err = cmp.Or(s.err, err)
			}
		}
	}

	s.files[path] = v
	return v
}

// lastResort returns the value of a variable none of whose references has a value. Many configurations expect the stage and the region
// from the command line. The framework rejects them without those options, but both have a default here.
func (s *Service) lastResort(at tree.Pos, written string, missing []reference, unresolved *tree.Value) *tree.Value {
	hint := ""
	for _, ref := range missing {
		switch ref.source + ":" + ref.address {
		case "opt:stage", "self:provider.stage":
			if s.in.Stage == "" && s.stage.Kind() == tree.Scalar {
				s.file.At(1).Warnf("assuming the stage %s: pass --%sstage to choose another", s.stage.Text(), s.in.FlagPrefix)
			}
			return s.stage
		case "opt:region", "self:provider.region":
			if unresolved == nil {
				return at.NewString(s.in.Region)
			}
		}

		switch ref.source {
		case "opt", "param":
			hint = ": pass --" + s.in.FlagPrefix + "param " + ref.address + "=VALUE"
		case "env":
			hint = ": set the environment variable " + ref.address
		}
	}

	if unresolved != nil {
		return unresolved
	}
	return at.Unresolvedf("%s has no value%s", written, hint)
}
