package flagvalue

import (
	"fmt"
	"strconv"

	"github.com/payonce/payonce/internal/database/postgres"
)

// BatchSize is the value of --batch-size.
type BatchSize int

// String implements pflag.Value.
func (b *BatchSize) String() string { return strconv.Itoa(int(*b)) }

// Type implements pflag.Value.
func (b *BatchSize) Type() string { return "int" }

// Set implements pflag.Value.
func (b *BatchSize) Set(text string) error {
	size, err := strconv.Atoi(text)
	if err != nil || size < 1 || size > postgres.MaxBatchSize {
		return fmt.Errorf("must be a number from 1 (no batching) to %d", postgres.MaxBatchSize)
	}
	*b = BatchSize(size)
	return nil
}
