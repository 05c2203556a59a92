// Package growth checks that no route, console page, metric or background job reads more as a shop grows.
package growth
