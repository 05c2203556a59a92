package money

import (
	"iter"
	"maps"
	"strings"
)

// exponents holds each currency's number of decimals, from ISO 4217 List One. Formatting libraries use fewer for some
// currencies, such as none for IDR, whose cents are out of use. Taking the exponent from such a library would misread
// amounts by a factor of 100.
var exponents = byCode(map[int]string{
	0: "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF",
	2: "AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BMD BND BOB BOV BRL BSD BTN BWP BYN BZD CAD CDF CHE " +
		"CHF CHW CNY COP COU CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD " +
		"HKD HNL HTG HUF IDR ILS INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK " +
		"MNT MOP MRU MUR MVR MWK MXN MXV MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR PLN QAR RON RSD " +
		"RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH " +
		"USD USN UYU UZS VED VES WST XCD XCG YER ZAR ZMW ZWG",
	3: "BHD IQD JOD KWD LYD OMR TND",
	4: "CLF UYW",
})

func byCode(lists map[int]string) map[string]int {
	decimals := map[string]int{}
	for exponent, codes := range lists {
		for code := range strings.FieldsSeq(codes) {
			decimals[code] = exponent
		}
	}
	return decimals
}

// Exponents lists each currency's code with its number of decimals.
func Exponents() iter.Seq2[string, int] { return maps.All(exponents) }
