package stripe

import (
	"context"
	"sync"

	"golang.org/x/time/rate"
)

// reading is the state of one pass through a Stripe list. Its calls share a rate limit, and each object is
// fetched only once.
type reading struct {
	limiter *rate.Limiter
	objects sync.Map // the results of readOnce, by key
}

type readingKey struct{}

func startReading(ctx context.Context) context.Context {
	return context.WithValue(ctx, readingKey{}, &reading{limiter: rate.NewLimiter(listRate, listRate)})
}

// waitForRateLimit applies the rate limit to a call that is made while a list is being read, whether it fetches a page
// or looks up an entry. Other calls do not wait.
func waitForRateLimit(ctx context.Context) error {
	if r, ok := ctx.Value(readingKey{}).(*reading); ok {
		return r.limiter.Wait(ctx)
	}
	return nil
}

// readOnce calls the given function once for each key while a list is being read, and caches the result for later
// entries. It does not cache an error. If no list is being read, it simply calls the function.
func readOnce[T any](ctx context.Context, key string, read func() (T, error)) (T, error) {
	r, ok := ctx.Value(readingKey{}).(*reading)
	if !ok {
		return read()
	}
	stored, _ := r.objects.LoadOrStore(key, new(sync.OnceValues(read)))
	shared, _ := stored.(*func() (T, error))
	object, err := (*shared)()
	if err != nil {
		r.objects.CompareAndDelete(key, stored)
	}
	return object, err
}
