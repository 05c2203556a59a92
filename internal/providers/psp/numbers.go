package psp

import (
	"encoding/base64"
	"regexp"
	"strings"
)

// Numbers says which numbers a provider takes for a charge. The zero value is for a
// provider that wants none: its charges are known by their id.
type Numbers struct {
	Min, Max int
	// Also are the characters that a number may have beside letters and digits.
	Also string
	// Separator stands before the suffix of a derived reference.
	Separator string
}

// suffixLength is how many characters the SQL function payments.derive_reference adds to a stem.
const suffixLength = 6

// For returns the reference that an order's first charge prefers, which is empty if the provider
// does not accept the order ID, and the stem from which all others are derived. Both start with
// prefix, which separates systems that share a provider account.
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

// cleaned leaves out what the provider does not take.
func (n Numbers) cleaned(number string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || strings.ContainsRune(n.Also, r) {
			return r
		}
		return -1
	}, number)
}

// Mark says whose trade it is. Providers give it back, which tells a trade of ours
// from one that another program made under the same number.
type Mark struct{ ChargeID, OrderID string }

// maxMark is the least that a provider keeps of one: WeChat Pay's attach.
const maxMark = 128

var marks = regexp.MustCompile(`^(ch_[0-9a-f]{32})(?:\.([A-Za-z0-9_-]+))?$`)

// String is what the provider is given. It has no character that any encoding
// changes; an order id that is too long is left out.
func (m Mark) String() string {
	with := m.ChargeID + "." + base64.RawURLEncoding.EncodeToString([]byte(m.OrderID))
	if m.OrderID == "" || len(with) > maxMark {
		return m.ChargeID
	}
	return with
}

// ParseMark reads what a provider gave back; what is not ours gives an empty Mark.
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
