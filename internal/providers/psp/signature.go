package psp

import "errors"

// signatureError names the provider whose response did not verify.
type signatureError string

func (provider signatureError) Error() string {
	return string(provider) + ": the response's signature does not verify: check " +
		NameSetting(string(provider), "public_key") + ", or the provider's certificates if you use those"
}

// NewSignatureError returns the Response.Err for a response that does not verify with the provider's public key.
func NewSignatureError(provider string) error { return signatureError(provider) }

// HasWrongSignature reports whether the response did not verify. Such a response proves nothing about the money, and
// its usual cause is a wrong key in the merchant's settings.
func (r Response) HasWrongSignature() bool { return errors.As(r.Err, new(signatureError)) }
