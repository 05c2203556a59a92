package psp

import (
	"encoding/base64"
	"regexp"
	"strings"
)

// Numbers describes the merchant references that a provider accepts. The zero value is for a provider that
// uses none, whose charges are identified by their ID.
type Numbers struct {
	Min, Max int
	// Also lists the characters that are allowed besides letters and digits.
	Also string
	// Separator goes between the order ID and the suffix in a derived reference. payonce derives a reference when it
	// cannot use the plain order ID, for example for an order's second charge.
	Separator string
	// DerivedDebits adds a suffix to the reference of every direct debit, so that it is never the plain order ID. Set
	// it for a provider that reports our charge ID only after payment. Otherwise, if another system had an unpaid
	// debit under the same order ID, payonce could not tell whose debit it was, and might reverse it.
	DerivedDebits bool
}

// suffixLength is how many characters the SQL function payments.derive_reference appends to make a derived reference.
const suffixLength = 6

// For returns an order's first reference, and the stem to which a suffix is added to derive other references. The
// first reference is the prefix plus the order ID, or "" if the provider would not accept that text. The prefix
// separates systems that share a provider account.
//
// If the provider uses no references (n is the zero value), For returns the charge ID and an empty stem.
func (n Numbers) For(prefix, orderID, chargeID string) (first, stem string) {
	if n.Max == 0 {
		return chargeID, ""
	}
	stem = n.cleaned(prefix + orderID)
	if stem == prefix+orderID && len(stem) >= n.Min && len(stem) <= n.Max {
		first = stem
	}
	return first, stem[:min(len(stem), n.Max-len(n.Separator)-suffixLength)] + n.Separator
}

// GuessOrderID extracts the order ID from a derived reference. It returns "" unless the reference has the form prefix,
// order ID, separator, suffix. The guess is wrong if Numbers.For had to shorten the order ID or remove characters from
// it, or if a plain reference happens to have that form.
func (n Numbers) GuessOrderID(prefix, reference string) string {
	stem, hasPrefix := strings.CutPrefix(reference[:max(len(reference)-suffixLength, 0)], prefix)
	if orderID, hasSeparator := strings.CutSuffix(stem, n.Separator); hasPrefix && hasSeparator {
		return orderID
	}
	return ""
}

// cleaned removes the characters that the provider does not accept.
func (n Numbers) cleaned(number string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || strings.ContainsRune(n.Also, r) {
			return r
		}
		return -1
	}, number)
}

// Mark is passback metadata: the provider returns it with a payment. It distinguishes our payments from those
// that another system made under the same merchant reference.
type Mark struct{ ChargeID, OrderID string }

// maxMark limits the encoded passback metadata. It is the smallest limit of any provider, that of WeChat Pay's
// attach field.
const maxMark = 128

var marks = regexp.MustCompile(`^(ch_[0-9a-f]{32})(?:\.([A-Za-z0-9_-]+))?$`)

// String encodes the metadata in URL-safe ASCII, so that escaping and charset conversion leave it unchanged. It omits
// an order ID that is too long.
func (m Mark) String() string {
	with := m.ChargeID + "." + base64.RawURLEncoding.EncodeToString([]byte(m.OrderID))
	if m.OrderID == "" || len(with) > maxMark {
		return m.ChargeID
	}
	return with
}

// ParseMark decodes passback metadata. Text that payonce did not write yields an empty Mark.
func ParseMark(text string) Mark {
	parts := marks.FindStringSubmatch(text)
	if parts == nil {
		return Mark{}
	}
	orderID, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil {
		return Mark{}
	}
	return Mark{ChargeID: parts[1], OrderID: string(orderID)}
}
