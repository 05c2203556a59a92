package cli

import (
	"context"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
)

// inheritPolicy takes each setting that decides money from the database, unless its flag was given. So neither a lost
// variable nor a new default changes what a running shop does. payonce dev inherits nothing, and leaves nothing.
func (s *settings) inheritPolicy(ctx context.Context, db guard.DB) error {
	stored, err := payments.ReadPolicy(ctx, db)
	if err != nil {
		return err
	}
	c := &s.config
	if c.Simulated || stored.Simulated {
		stored.Policy = payments.DefaultConfig().Policy
	}
	inherit(s.isGiven("second-payment"), &c.AutoRefund, stored.AutoRefund)
	inherit(s.isGiven("checkout-time"), &c.Checkout, stored.Checkout)
	inherit(s.isGiven("key-ttl"), &c.TTL, stored.TTL)
	inherit(s.isGiven("event-ttl"), &c.EventTTL, stored.EventTTL)
	c.LacksPrefix = c.NumberPrefix == ""
	c.NumberPrefix = choosePrefix(c.NumberPrefix, stored.NumberPrefix)
	return nil
}

func inherit[T any](isGiven bool, setting *T, stored T) {
	if !isGiven {
		*setting = stored
	}
}

// choosePrefix returns the prefix for a value of --number-prefix. A stored prefix is taken literally, even if it is the
// word for no prefix.
func choosePrefix(flag, stored string) string {
	if flag == "" || flag == stored {
		return stored
	}
	return payments.ParsePrefix(flag)
}
