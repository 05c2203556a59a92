package server

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const prefixQuestion = "%s is needed. Does any other system, such as a staging copy or an older shop, send order IDs " +
	"to the same account at Alipay, WeChat Pay or 2C2P? If an equal ID there could be another order, choose up to 10 " +
	"letters and digits that no such system uses. If each ID is one order in all systems, choose " + payments.NoPrefix

// choosePrefixes returns the prefixes to store for a set of merchants. No default can be right, because only the
// merchant knows whether one number in two systems is one order or two. So each account that sends order IDs needs a
// choice, which then stays: the IDs of its charges are derived from it.
func choosePrefixes(stored payments.StoredPolicy, set merchants.Set) (map[string]string, error) {
	chosen := map[string]string{}
	maps.Copy(chosen, stored.AccountPrefixes)
	// In a database that was served without a choice, a missing prefix has always meant none.
	predatesChoice := stored.AccountPrefixes == nil && (stored.Recorded || stored.HasOrders)
	if predatesChoice && stored.Recorded {
		chosen[""] = stored.NumberPrefix
	}
	for _, name := range slices.Sorted(maps.Keys(set)) {
		account, setting := set[name], "--number-prefix (PAYONCE_NUMBER_PREFIX)"
		if name != "" {
			setting = fmt.Sprintf("number_prefix of merchant %q", name)
		}
		sendsIDs := (name != "" || len(set) == 1) && slices.ContainsFunc(account.Providers, takesReferences)
		earlier, isChosen := chosen[name]
		original, overlaps := findOverlap(stored.OriginalPrefixes, name, account.NumberPrefix)
		// A database with orders keeps its prefix, even one that a new database could not have.
		mayBeInUse := stored.HasOrders && (!stored.Recorded || earlier == account.NumberPrefix)
		switch {
		case !payments.IsValidPrefix(account.NumberPrefix) && !mayBeInUse:
			return nil, fmt.Errorf("%s is %q, but must be at most 10 ASCII letters and digits", setting, account.NumberPrefix)
		case account.LacksPrefix && !isChosen && !predatesChoice:
			if sendsIDs {
				return nil, fmt.Errorf(prefixQuestion, setting)
			}
			continue
		case earlier != "" && earlier != account.NumberPrefix && stored.HasOrders:
			return nil, fmt.Errorf("%s cannot change once there are orders: set it to %s", setting, earlier)
		case overlaps && sendsIDs:
			return nil, fmt.Errorf("%s could give the same references as the prefix %s of this copy's original: "+
				"choose another one, so that neither starts with the other", setting, cmp.Or(original, payments.NoPrefix))
		}
		chosen[name] = account.NumberPrefix
	}
	return chosen, nil
}

// findOverlap returns a prefix of a copy's original that overlaps with the prefix of the named merchant. No prefix can
// keep clear of an empty one, so an empty prefix only counts if that merchant has it in both databases.
func findOverlap(originals map[string]string, name, prefix string) (string, bool) {
	for _, merchant := range slices.Sorted(maps.Keys(originals)) {
		original := originals[merchant]
		isComparable := original != "" && prefix != "" || original == prefix && merchant == name
		if isComparable && merchants.PrefixesOverlap(original, prefix) {
			return original, true
		}
	}
	return "", false
}

func takesReferences(provider psp.Provider) bool { return provider.Numbers("").Max > 0 }
