package psp

// IndexCodes turns the lists of a provider's codes, one for each meaning, into a table by code. It panics if a code is
// listed twice.
func IndexCodes[Meaning comparable](lists map[Meaning][]string) map[string]Meaning {
	table := map[string]Meaning{}
	for meaning, codes := range lists {
		for _, code := range codes {
			if _, isListed := table[code]; isListed {
				panic("the code " + code + " is listed twice")
			}
			table[code] = meaning
		}
	}
	return table
}
