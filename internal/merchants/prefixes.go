package merchants

import (
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/config/secret"
	"github.com/payonce/payonce/internal/providers"
)

// accountID identifies an account at a provider. The id may be a secret, such as a Stripe key.
type accountID struct{ provider, id string }

// identify returns the ID of a provider account, which is the value of the provider's first
// setting. The provider has already been built from these settings, so errors are ignored.
func identify(provider string, lookup func(key string) string) accountID {
	key := providers.Describe(provider).Settings[0].Key
	id, _, _ := secret.ReadEither(lookup, key, key+fileSuffix)
	return accountID{provider, id}
}

type prefixUse struct{ merchant, prefix string }

// prefixes lists, for each provider account, the merchants that use it and their reference prefixes.
type prefixes map[accountID][]prefixUse

// PrefixesOverlap reports whether two systems on one account could send the same reference. They could if one's prefix
// starts with the other's, as with "shop" and "shop2".
func PrefixesOverlap(a, b string) bool {
	n := min(len(a), len(b))
	return strings.EqualFold(a[:n], b[:n])
}

// add records that a merchant uses an account, unless its prefix overlaps with that of another user.
func (p prefixes) add(account accountID, use prefixUse) error {
	for _, other := range p[account] {
		if PrefixesOverlap(use.prefix, other.prefix) {
			return fmt.Errorf("this account is shared with %s, so each needs a number_prefix, and neither may start with the other: found %q and %q",
				other.merchant, use.prefix, other.prefix)
		}
	}
	p[account] = append(p[account], use)
	return nil
}
