package main

import "fmt"

// peakRate is the number of orders per second that the sizing guide works through.
const peakRate = 10_000

// peakCost is what one order of the flash sale with Alipay takes of a resource, and what peakRate orders would take.
type peakCost struct {
	// Each is in milliseconds or kilobytes. Total is per second, so it is in cores or megabytes.
	Each, Total string
	// PerCore is how many orders a second one core would serve, if the resource is CPU time.
	PerCore string
}

// peakEstimate has the costs that the sizing guide multiplies.
type peakEstimate struct{ Database, Server, WAL peakCost }

// EstimatePeak scales the sale's lowest load, at which every buyer should be served.
func (p page) EstimatePeak() peakEstimate {
	scale := func(name string) peakCost {
		f, ok := p.Figure("alipay", name, nameLoad(peakLoads[0].percent))
		if !ok || f.Value <= 0 {
			return peakCost{notMeasured, notMeasured, notMeasured}
		}
		return peakCost{fmt.Sprintf("%.1f", f.Value), groupDigits(f.Value * peakRate / 1e3), groupDigits(1e3 / f.Value)}
	}
	return peakEstimate{scale(figureDatabaseTime), scale(figureServerTime), scale(figureWAL)}
}
