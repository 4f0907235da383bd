package tree

// The limits of one queue file together with its includes.
const (
	// MaxSourceBytes is four times CloudFormation's limit for a template.
	MaxSourceBytes = 4 << 20
	maxIncludes    = 1000
	// maxNodes counts the values and the entries of lists and mappings, both parsed and computed.
	maxNodes = 1_000_000
	// maxYAMLEntries bounds the YAML library, which builds its own tree before the budget sees a node.
	maxYAMLEntries = 200_000
	// maxExpandedBytes counts text every time it is read, and visitBytes for every entry that an iterator yields.
	maxExpandedBytes = 24 << 20
	visitBytes       = 16
	// maxDepth counts levels of nesting and of references.
	maxDepth = 100
)

// budget is what a Loader has used so far.
type budget struct {
	sourceBytes, includes, nodes, yamlEntries, expandedBytes, depth int
}

// limitExceeded is the panic that abandons a file. An error result would not do: callers turn errors into warnings and continue.
type limitExceeded struct{ err error }

// Recover turns an exceeded limit into an error. Defer it in the function that creates the [Loader].
func Recover(err *error) {
	switch p := recover().(type) {
	case nil:
	case limitExceeded:
		*err = p.err
	default:
		panic(p)
	}
}

func (p Pos) charge(used *int, amount, limit int, what string) {
	*used += amount
	if *used > limit {
		panic(limitExceeded{p.Errorf("the file exceeds the limit of %d %s", limit, what)})
	}
}

func (p Pos) chargeNode() {
	p.charge(&p.file.loader.used.nodes, 1, maxNodes, "nodes")
}

func (p Pos) chargeBytes(n int) {
	p.charge(&p.file.loader.used.expandedBytes, n, maxExpandedBytes, "bytes when its aliases, variables and functions are expanded")
}

// Enter charges one level of depth until the matching [Pos.Leave]. Every recursive function calls it.
func (p Pos) Enter() {
	p.charge(&p.file.loader.used.depth, 1, maxDepth, "levels of nesting: a value is nested too deeply or contains itself")
}

// Leave undoes [Pos.Enter].
func (p Pos) Leave() { p.file.loader.used.depth-- }
