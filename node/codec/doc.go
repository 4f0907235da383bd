// Package codec is the binary encoding of everything that a node stores or sends to a peer, and defines the [Format] versions.
//
// A record describes its layout once, in a method that passes each field to a [Coder] in order. The Coder either writes or reads the
// fields, so the two directions cannot diverge:
//
//	func (p *point) Code(c *codec.Coder) {
//		c.Format(1)
//		c.Uint(&p.x)
//		c.String(&p.name)
//	}
//
// Encodings are canonical: input that decodes without an error encodes to the same bytes. Decoding is safe for untrusted input: no length
// makes it allocate more than the input could fill.
package codec
