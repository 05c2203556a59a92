package psp

import "slices"

// IsAccountCode reports whether a charge's failure code means that the merchant's account may not take the money.
func (d Descriptor) IsAccountCode(code string) bool {
	return slices.Contains(d.Declines[DeclineMerchantAccount], code)
}

// ScreenDecline keeps a rejected charge Terminal only if the provider refused the buyer, the card or a request field.
// A code that Declines does not list counts as such a refusal only for a direct debit, because no other request
// carries a card or payment code.
func (d Descriptor) ScreenDecline(result Result, isDirect bool) Result {
	if d.IsAccountCode(result.Code) {
		return result.BlameMerchant()
	}
	if isDirect || result.Verdict != Terminal || result.Ended {
		return result
	}
	for _, codes := range d.Declines {
		if slices.Contains(codes, result.Code) {
			return result
		}
	}
	return result.BlameMerchant()
}

// BlameMerchant turns a rejection into a request that was not applied, and that may be repeated once the merchant has
// removed the cause. It does not change a rejection that blames a request field.
func (r Result) BlameMerchant() Result {
	if r.Invalid == nil && (r.Verdict == Terminal || r.Verdict == Transient) {
		r.Verdict, r.MerchantFault, r.Ended, r.NeedsBuyer, r.Advice = Transient, true, false, false, ""
	}
	return r
}
