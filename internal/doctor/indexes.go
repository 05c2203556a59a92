package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/payonce/payonce/migrations"
)

// checkIndexes runs before checkInstallation, which reports the guard's indexes unless a build is running.
func checkIndexes(ctx context.Context, p *target) ([]Finding, error) {
	// An older schema lacks these indexes anyway, and a newer release may have replaced them.
	isOther := func(f Finding) bool { return f.Code == SchemaOld || f.Code == SchemaNew || f.Code == ReleaseNewer }
	if slices.ContainsFunc(p.found, isOther) {
		return nil, nil
	}
	indexes, err := migrations.InspectIndexes(ctx, p.conn)
	if err != nil {
		return nil, fmt.Errorf("look for missing indexes: %w", err)
	}
	unusable := "missing or invalid: " + strings.Join(indexes.Unusable, ", ")
	switch {
	case indexes.IsBuilding && len(indexes.Unusable) == 0:
		return []Finding{IndexBuilding.newFinding("an index is being built")}, nil
	case indexes.IsBuilding:
		return []Finding{IndexBuilding.newFinding("an index is being built; still %s", unusable)}, nil
	case len(indexes.Unusable) > 0:
		return []Finding{IndexMissing.newFinding("%s", unusable)}, nil
	}
	return nil, nil
}
