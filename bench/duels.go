package main

import "slices"

// duel is a route with payonce, and the same route with the textbook guard.
type duel struct {
	Name string
	// experiment times both routes with PostgreSQL on the same machine. Replays have none.
	experiment      string
	guard, textbook comparison
	// ratio names the figure that divides the two added times.
	ratio string
}

func newSQLDuel(name, experiment string, guard comparison, textbookRoute string) duel {
	return duel{name, experiment, guard, usageSQL.compare(textbookRoute), guard.operation + ": added p50 / textbook"}
}

// sqlDuels starts with the one that the README quotes.
var sqlDuels = []duel{
	newSQLDuel(setupPair.Name, "latency", setupPair.comparison, routeTextbookSQL),
	newSQLDuel(setupSQL.Name, "latency", setupSQL.comparison, routeTextbookSQL),
	newSQLDuel("a replay in plain SQL", "", usagePair.compare(routeReplay), routeTextbookReplay),
	newSQLDuel("a replay with the packages' SQL call", "", usageSQL.compare(routeReplay), routeTextbookReplay),
}

func listDuels() []duel {
	duels := slices.Clone(sqlDuels)
	for _, f := range frameworks {
		for _, m := range modes {
			if s := f.describe(m); f.HasTextbook {
				ratio := f.nameRatio(m.route, m.textbook)
				duels = append(duels, duel{s.Name, s.Experiment, s.comparison, f.compare(m.textbook), ratio})
			}
		}
	}
	return duels
}

// score is the result of a duel at one pace.
type score struct {
	// Guard and Textbook are the added medians, in milliseconds.
	Guard, Textbook float64
	// Ratio divides them. Winner is the side that adds less, if the ratio's confidence interval shows it.
	Ratio, Winner string
}

func (r run) findScore(experiment string, d duel, at pace) *score {
	guard, textbook := r.Added(experiment, d.guard.operation, 50, at), r.Added(experiment, d.textbook.operation, 50, at)
	if guard == nil || textbook == nil {
		return nil
	}
	ratio := r.Find(experiment, d.ratio, at.Name)
	s := &score{Guard: guard.Value, Textbook: textbook.Value, Ratio: formatFigure(ratio), Winner: "neither"}
	switch {
	case ratio == nil:
	case ratio.Interval[1] < 1:
		s.Winner = "payonce"
	case ratio.Interval[0] > 1:
		s.Winner = "textbook"
	}
	return s
}

// Local returns a duel's score with PostgreSQL on the same machine, or nil.
func (r run) Local(d duel, at pace) *score { return r.findScore(d.experiment, d, at) }

// Distant returns a duel's score through the relay, or nil.
func (r run) Distant(d duel, at pace) *score { return r.findScore("distant", d, at) }

// DistantSpan returns the range of a duel's ratios through the relay, over both paces.
func (r run) DistantSpan(d duel) string {
	var ratios []float64
	for _, at := range paces {
		if ratio := r.Find("distant", d.ratio, at.Name); ratio != nil {
			ratios = append(ratios, ratio.Value)
		}
	}
	return formatSpan(2, ratios)
}

// CountSavedTrips returns how many fewer round trips payonce takes for a new key.
func (all runs) CountSavedTrips(d duel) float64 {
	if d.experiment == "latency" {
		return 1 // The textbook guard's SELECT and INSERT are one call in payonce.
	}
	if saved := all.countAdded(comparison{d.textbook.operation, d.guard.operation}, figureRoundTrips); saved != nil {
		return saved.Value
	}
	return 0
}

// Overtaking estimates how many milliseconds longer each round trip must take, for payonce to add less than the
// textbook guard at both paces. It is zero if payonce already does.
func (r run) Overtaking(d duel, savedTrips float64) (distance float64) {
	for _, at := range paces {
		if s := r.Local(d, at); s != nil {
			distance = max(distance, (s.Guard-s.Textbook)/savedTrips)
		}
	}
	return distance
}
