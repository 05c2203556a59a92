"""Runs a plain function once per key. Jobs use the same Attempt class as guarded routes, but need no web framework."""
