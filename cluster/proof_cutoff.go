package cluster

import "dems"

// ProofCutoff ends the proofs of an email address, which are its sign-in codes and links. An address gets a new cutoff
// when a proof is exchanged for a token, and when an account loses the address. The zero value ends none.
//
// Its times are in Unix milliseconds. The nodes keep a cutoff for at least an hour, which outlasts the proofs that it ends.
type ProofCutoff struct {
	At uint64 // later than that of the cutoff before, so it also identifies this one

	// These let the exchange be retried. They are zero if an account has lost the address.
	Previous uint64      // At of the cutoff before, or 0
	Customer dems.UserID // who got the token
}

// ProofCutoffFields encodes or decodes a cutoff that is not zero.
func ProofCutoffFields(c *Codec, cutoff *ProofCutoff) {
	c.Uints(&cutoff.At, &cutoff.Previous)
	c.User(&cutoff.Customer)
	c.Check(cutoff.At > cutoff.Previous, "a cutoff that is not after the previous one")
}

// ProofUse is the payload of dems.SpendProofs, whose customer gets the token. It has no address, because the nodes take
// that from the customer's contact.
type ProofUse struct {
	At, Previous uint64 // of the new ProofCutoff; the command fails if the address has had another one since Previous
	AddressIndex uint64 // of the contact that the front end has read
}

// ProofUseFields encodes or decodes a ProofUse.
func ProofUseFields(c *Codec, use *ProofUse) {
	c.Uints(&use.At, &use.Previous, &use.AddressIndex)
	c.Check(use.At > use.Previous, "a cutoff that is not after the previous one")
}
