package codec

import (
	"fmt"

	"sqsd/wire"
)

// This file codes the types of package wire that many records share.

// OptInt codes an optional integer as a varint: 0 if it is absent, and otherwise its zigzag encoding plus 1.
func (c *Coder) OptInt(o *wire.OptInt) {
	v := uint64(0)
	if o.Set {
		v = uint64(uint32(o.Value)<<1^uint32(o.Value>>31)) + 1
	}
	c.Uint(&v)

	if !c.reading {
		return
	}
	switch {
	case v == 0:
		*o = wire.OptInt{}
	case v > 1<<32:
		c.Fail(ErrNumber)
	default:
		n := uint32(v - 1)
		*o = wire.Int(int32(n>>1) ^ -int32(n&1))
	}
}

// Strings codes a list of at most maxLen strings.
func Strings[S ~[]string](c *Coder, list *S, maxLen int) { List(c, list, 1, maxLen, (*Coder).String) }

// Pairs codes name-value pairs. Decoding fails unless the names are strictly ascending.
func (c *Coder) Pairs(pairs *wire.Pairs) {
	List(c, pairs, 2, wire.MaxPairs, func(c *Coder, p *wire.Pair) {
		c.String(&p.Name)
		c.String(&p.Value)
	})
	for i := 1; c.reading && i < len(*pairs); i++ {
		if (*pairs)[i-1].Name >= (*pairs)[i].Name {
			c.Fail(ErrOrder)
		}
	}
}

// Attributes codes message attributes. Decoding fails unless the names are strictly ascending.
func (c *Coder) Attributes(attributes *wire.MessageAttributes) {
	List(c, attributes, 4, wire.MaxPairs, func(c *Coder, a *wire.MessageAttribute) {
		c.String(&a.Name)
		c.String(&a.DataType)
		c.String(&a.StringValue)
		binary := string(a.BinaryValue)
		c.String(&binary)
		if c.reading && binary != "" {
			a.BinaryValue = []byte(binary)
		}
	})
	for i := 1; c.reading && i < len(*attributes); i++ {
		if (*attributes)[i-1].Name >= (*attributes)[i].Name {
			c.Fail(ErrOrder)
		}
	}
}

// Error codes an API error. It stores the code's Query name, which is unique and, unlike the numeric value, survives a reordering of the
// constants.
func (c *Coder) Error(e **wire.Error) {
	if !c.reading {
		name := (*e).Code.Query()
		c.String(&name)
		c.String(&(*e).Text)
		return
	}

	var name, text string
	c.String(&name)
	c.String(&text)
	code, ok := codesByQuery[name]
	if !ok {
		c.Fail(fmt.Errorf("unknown error code %q", name))
	}
	*e = &wire.Error{Code: code, Text: text}
}

// codesByQuery is the inverse of [wire.Code.Query].
var codesByQuery = func() map[string]wire.Code {
	codes := map[string]wire.Code{}
	for code := wire.Code(1); code.Known(); code++ {
		codes[code.Query()] = code
	}
	return codes
}()
